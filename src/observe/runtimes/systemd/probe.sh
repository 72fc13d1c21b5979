# Reports the member's systemd unit.

# Appends to $unit_state the active units that systemd stops together with the member's unit, and their dependents in turn.
find_dependents() { # UNITS
    requested=$1 visited=$nl
    while [ -n "$requested" ]; do
        stopped=
        for other in $requested; do
            case $other in *.service | *.socket | *.timer | *.path) ;; *) continue ;; esac
            case $visited in *"$nl$other$nl"*) continue ;; esac
            visited=$visited$other$nl
            systemctl --quiet is-active -- "$other" || continue
            stopped=$stopped$other$nl
            unit_state=${unit_state}TakesAlong=$other$nl
        done
        [ -n "$stopped" ] || break
        # shellcheck disable=SC2086 # a list of lines, split on purpose
        requested=$(systemctl show --no-pager -p RequiredBy -p BoundBy -p ConsistsOf -- $stopped 2>/dev/null | sed 's/^[A-Za-z]*=//' | tr ' ' '\n')
    done
}

# systemd does not report a drop-in directory that was created after its last reload. It lists each file name once,
# because drop-ins with the same name shadow each other.
find_unread_drop_ins() {
    set +f
    for file in "/etc/systemd/system/$unit_id".d/*.conf "/run/systemd/system/$unit_id".d/*.conf; do
        case $files:${file##*/} in *"/${file##*/}$nl"* | *:zz-quorate-joining.conf) continue ;; esac
        [ ! -s "$file" ] || unit_state=${unit_state}UnreadDropIn=yes$nl
    done
    set -f
}

# Appends to $unit_state the programs that cannot be run, neither on the host nor among the unit's own mounts.
find_unusable_programs() { # PATHS
    for file in $1; do
        case $file in *%*) continue ;; esac
        [ -x "$file" ] || [ -x "/proc/$main_pid/root$file" ] || unit_state=${unit_state}UnusableProgram=$file$nl
    done
}

# Before version 233, systemd expands the specifiers in a command when it runs the command, and shows them unexpanded. This adds the
# values that do not follow from the unit's name to $unit_state.
find_specifiers() {
    find_systemd_version
    [ "$systemd_version" -lt 233 ] || return 0
    unit_state="${unit_state}Specifier=H $hostname${nl}Specifier=v $(uname -r)$nl"
    unit_state="${unit_state}Specifier=m $(head -n 1 /etc/machine-id 2>/dev/null)$nl"
    unit_state="${unit_state}Specifier=h $(getent passwd "${account:-root}" 2>/dev/null | cut -d : -f 6)$nl"
}

# The unit's own variables, one a line. Older versions of systemctl print a value that has a space without quotes, with \x20, or as
# [unprintable], so its output is used only where the bus cannot be reached.
report_variables() {
    listed=$(busctl --no-pager get-property org.freedesktop.systemd1 "$object" org.freedesktop.systemd1.Service Environment 2>/dev/null)
    case $listed in
        'as '*)
            printf '%s\n' "$listed" | grep -aoE '"([^"\\]|\\.)*"' | sed 's/^"//' | filter_variables "$names" | encode bus-variables
            return 0
            ;;
    esac
    printf '%s' "$environment" |
        awk '{ out = ""; quoted = 0; n = length($0)
               for (i = 1; i <= n; i++) { c = substr($0, i, 1)
                   if (c == "\\" && quoted) { i++; out = out substr($0, i, 1) }
                   else if (c == "\"") quoted = !quoted
                   else if (c == " " && !quoted) { print out; out = "" }
                   else out = out c }
               print out }' | filter_variables "$names" | encode variables
}

# Keeps only the name of a directive whose line mentions a secret. The value may be on the line that continues it.
hide_secret_lines() {
    awk '{ named = tolower($0) ~ /password|secret/
           if (named || continued) print (match($0, /^[A-Za-z]+=/) ? substr($0, 1, RLENGTH) : "") "(hidden)"; else print
           continued = (named || continued) && /\\[[:space:]]*$/ }'
}

report_unit() {
    command -v systemctl >/dev/null 2>&1 || return 0
    show=$(systemctl show --no-pager -p Id -p LoadState -p ActiveState -p SubState -p UnitFileState -p MainPID \
        -p NeedDaemonReload -p Type -p Restart -p FragmentPath -p DropInPaths -p TimeoutStartUSec -p TimeoutStopUSec -p User \
        -p DynamicUser -p ControlGroup -p Group -p SupplementaryGroups -p RequiredBy -p BoundBy -p ConsistsOf \
        -p RuntimeDirectory -p StateDirectory -p CacheDirectory -p LogsDirectory -p ConfigurationDirectory \
        -p WorkingDirectory -p ExecStartPre -p ExecStart -p EnvironmentFiles -p Environment -- "$name" 2>/dev/null)
    [ -n "$show" ] || return 0
    # The one-time arguments of an interrupted run are not the member's configuration. The next start removes them.
    own=/run/systemd/system/$name.d/zz-quorate-joining.conf.own
    if [ -r "$own" ]; then
        show=$(printf '%s\n' "$show" | sed -e '/^ExecStart=/d' -e '/^Restart=/d' -e '/^NeedDaemonReload=/s/yes/no/' \
            -e '/^DropInPaths=/s| *[^ =]*/zz-quorate-joining[.]conf||' && grep -aE '^(ExecStart|Restart)=' "$own")
    fi
    names=
    files=
    unit_state=
    environment=
    exec_words=
    direct_dependents=
    first_programs=
    for line in $show; do
        case $line in
            Environment=) continue ;;
            ControlGroup=*)
                unit_group=${line#*=}
                continue
                ;;
            Environment=*)
                environment=$environment${line#*=}$nl
                continue
                ;;
            RequiredBy=* | BoundBy=* | ConsistsOf=*)
                split "${line#*=}"
                direct_dependents=$direct_dependents$words
                continue
                ;;
            'ExecStartPre={ path=/'*' ; ignore_errors=no '*)
                start=${line#*path=}
                first_programs=$first_programs${start%% ; *}$nl
                continue
                ;;
            # Keep only these properties, because an environment value could span several lines.
            Id=* | LoadState=* | ActiveState=* | SubState=* | UnitFileState=* | MainPID=* | NeedDaemonReload=* | Type=* | Restart=* | \
                FragmentPath=* | DropInPaths=* | Timeout*USec=* | User=* | Group=* | SupplementaryGroups=* | WorkingDirectory=* | \
                RuntimeDirectory=?* | StateDirectory=?* | CacheDirectory=?* | LogsDirectory=?* | ConfigurationDirectory=?* | \
                DynamicUser=yes | ExecStart=* | EnvironmentFile*=*) unit_state=$unit_state$line$nl ;;
            *) continue ;;
        esac
        case $line in
            Id=*) unit_id=${line#*=} ;;
            MainPID=0) ;;
            MainPID=*) main_pid=${line#*=} ;;
            FragmentPath=/*)
                files=${line#*=}$nl$files
                [ -e "${line#*=}" ] || unit_state=${unit_state}FragmentMissing=yes$nl
                ;;
            # A name with a space or another special character is quoted.
            DropInPaths=*'"'*)
                files=$files$(printf '%s\n' "${line#*=}" | grep -aoE '"([^"\\]|\\.)*"|[^ "]+' | sed -e 's/^"\(.*\)"$/\1/' -e 's/\\\(.\)/\1/g')$nl
                ;;
            DropInPaths=/*)
                split "${line#*=}"
                files=$files$words
                ;;
            WorkingDirectory=/*) base=${line#*=} ;;
            User=*) account=${line#*=} ;;
            Group=*) account_group=${line#*=} ;;
            SupplementaryGroups=*) account_groups=${line#*=} ;;
            EnvironmentFile*=/*)
                file=${line#*=}
                want env "${file% (ignore_errors=*}"
                ;;
            ExecStart=*)
                start=${line#*argv\[\]=}
                start=${start%% ; ignore_errors=*}
                split "$start"
                exec_words=$exec_words$words
                consider_words "${base:-/}"
                for word in $words; do
                    case $word in /*) want binary "$word" ;; esac
                    break
                done
                # A variable that the unit puts on the command line is not a secret.
                case $start in
                    *'$'*)
                        for word in $(printf '%s\n' "$start" | grep -oE '[$][{]?[A-Za-z_][A-Za-z0-9_]*'); do
                            word=${word#?}
                            names="$names|${word#\{}"
                        done
                        ;;
                esac
                ;;
        esac
    done
    [ -z "$direct_dependents" ] || find_dependents "$direct_dependents"
    [ -z "$files" ] || find_unread_drop_ins
    case $exec_words in *%*) find_specifiers ;; esac
    [ -z "$main_pid" ] || [ "$own_uid" != 0 ] || find_unusable_programs "$first_programs"
    # A number needs no account.
    case $account in
        root | *%*) ;;
        *[!0-9]*) id -u -- "$account" >/dev/null 2>&1 || unit_state=${unit_state}AccountMissing=yes$nl ;;
    esac
    emit_text unit "$unit_state"
    unit_files=$files
    for file in $files; do
        if has_secret "$file"; then
            read_file "$file" | hide_secret_lines | encode "unit-outline $file"
        else
            read_file "$file" | encode "unit-file $file"
        fi
    done
    [ -n "$base" ] || base=/
    # `systemctl show` joins arguments with spaces. If the running process has the same words, none contains a space,
    # and the bus query, which would double the time, can be skipped.
    [ -z "$main_pid" ] || running_words=$(tr '\0' '\n' 2>/dev/null <"/proc/$main_pid/cmdline")$nl
    if [ -r "$own" ]; then
        emit_text exec "$(from_file "$own" tail -n 1)"
    elif [ "$running_words" != "$exec_words" ] && command -v busctl >/dev/null 2>&1; then
        emit_text exec "$(busctl --no-pager get-property org.freedesktop.systemd1 "$object" org.freedesktop.systemd1.Service ExecStart 2>/dev/null)"
    fi
    [ -z "$environment" ] || report_variables
}
