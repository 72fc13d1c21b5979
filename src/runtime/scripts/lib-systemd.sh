# Helpers for the scripts of the systemd runtime.

# Reads a unit's properties in one call and sets the prop_* variables.
unit_props() { # UNIT
    prop_load='' prop_active='' prop_sub='' prop_main='' prop_exec='' prop_code='' prop_status='' prop_result=''
    prop_id='' prop_namespace='' prop_restarts='' prop_reload='' prop_group='' prop_started='' prop_dependents=''
    props=$(systemctl show --no-pager -p Id -p LogNamespace -p LoadState -p ActiveState -p SubState -p MainPID -p ExecMainPID \
        -p ExecMainCode -p ExecMainStatus -p Result -p NRestarts -p NeedDaemonReload -p ControlGroup \
        -p ExecMainStartTimestampMonotonic -p RequiredBy -p BoundBy -p ConsistsOf -- "$1" 2>&1)
    # Some versions exit with 1 on an unknown property after printing all the others, so check the output instead.
    case $nl$props in
        *"${nl}LoadState="*) ;;
        *) refuse failed "systemctl show $1: $props" ;;
    esac
    IFS=$nl
    for line in $props; do
        value=${line#*=}
        case $line in
            Id=*) prop_id=$value ;;
            LogNamespace=*) prop_namespace=$value ;;
            LoadState=*) prop_load=$value ;;
            ActiveState=*) prop_active=$value ;;
            SubState=*) prop_sub=$value ;;
            MainPID=*) prop_main=$value ;;
            ExecMainPID=*) prop_exec=$value ;;
            ExecMainCode=*) prop_code=$value ;;
            ExecMainStatus=*) prop_status=$value ;;
            Result=*) prop_result=$value ;;
            NRestarts=*) prop_restarts=$value ;;
            NeedDaemonReload=*) prop_reload=$value ;;
            ControlGroup=*) prop_group=$value ;;
            ExecMainStartTimestampMonotonic=*) prop_started=$value ;;
            RequiredBy=* | BoundBy=* | ConsistsOf=*) prop_dependents=$prop_dependents$value ;;
        esac
    done
    unset IFS
    case $prop_load in
        masked) refuse masked "$1 is masked" ;;
        not-found) refuse missing "systemd has no unit $1" ;;
        loaded) ;;
        *) refuse failed "$1 is in load state '$prop_load'" ;;
    esac
}

# Waits until the journal has everything logged so far. `--sync` needs systemd 228, so older versions get a short pause
# instead.
sync_journal() {
    journalctl --sync >/dev/null 2>&1 || short_sleep 2
}

# Sets $log_file and $log_size if a unit logs to a file, whose name systemctl show does not report. Most units do not,
# and for them this costs only a grep of their files.
find_log_file() { # UNIT
    log_file='' log_size=0 files=''
    set +f
    for directory in /etc /run /usr/local/lib /usr/lib; do
        for file in "$directory/systemd/system/${1%%[@.]*}"*.service "$directory/systemd/system/${1%%[@.]*}"*.service.d/*.conf; do
            [ ! -f "$file" ] || files=$files$file$nl
        done
    done
    set -f
    IFS=$nl
    # shellcheck disable=SC2086 # a list of lines, split on purpose
    grep -aqsE '^[[:space:]]*Standard(Output|Error)[[:space:]]*=[[:space:]]*(append|file|truncate):' /dev/null $files
    grep_status=$?
    unset IFS
    [ "$grep_status" = 0 ] || return 0
    log_file=$(systemctl cat --no-pager -- "$1" 2>/dev/null | awk '
        function value() { sub(/^[^=]*=[ \t]*/, ""); sub(/[ \t]+$/, ""); return $0 }
        /^[ \t]*StandardOutput[ \t]*=/ { out = value() }
        /^[ \t]*StandardError[ \t]*=/ { err = value() }
        END {
            place = err == "" || err == "inherit" ? out : err
            # Only systemd can resolve a path that contains a specifier.
            if (sub(/^(append|file|truncate):/, "", place) && place !~ /%/) print place
        }')
    [ ! -f "$log_file" ] || log_size=$(($(from_file "$log_file" wc -c)))
}

# Reports the newest lines of the log file after a byte offset.
report_log_file() { # OFFSET MAX-LINES
    [ -f "$log_file" ] || return 0
    current_size=$(($(from_file "$log_file" wc -c)))
    from=$1
    # A file that shrank was truncated or replaced, so all of it is new.
    [ "$from" -le "$current_size" ] || from=0
    from_file "$log_file" tail -c "+$((from + 1))" | tail -c 67108864 |
        awk -v max="$2" -v nonce="$nonce" "$log_lines"' { add($0) } END { show(nonce " log ") }'
}

# Sets $dependents to the active units that systemd stops together with this one, one per line: those that require it or are
# part of it, and their dependents in turn.
find_dependents() { # UNIT
    dependents='' requested=$1
    while [ -n "$requested" ]; do
        IFS=$nl
        # shellcheck disable=SC2046,SC2086 # lists of lines, split on purpose
        set -- $(systemctl show --no-pager -p RequiredBy -p BoundBy -p ConsistsOf -- $requested 2>/dev/null | sed 's/^[A-Za-z]*=//' |
            tr ' ' '\n' | grep -E '\.(service|socket|timer|path)$' | sort -u)
        unset IFS
        requested=
        for dependent in "$@"; do
            case $nl$dependents in *"$nl$dependent$nl"*) continue ;; esac
            is_active_or_queued "$dependent" || continue
            dependents=$dependents$dependent$nl requested=$requested$dependent$nl
        done
    done
}

# A unit whose start job is waiting for etcd is not active yet, but stopping etcd cancels that job.
is_active_or_queued() { # UNIT
    case $(systemctl show --no-pager -p ActiveState -p Job -- "$1" 2>/dev/null) in
        *ActiveState=deactivating*) return 1 ;;
        *ActiveState=activ* | *ActiveState=reloading* | *Job=[1-9]*) return 0 ;;
    esac
    return 1
}

# Prints the path of the file that lists the stopped dependents until the unit is up again. After a reboot, systemd
# starts them itself.
dependents_file() { # UNIT
    printf '/run/quorate-stopped-with-%s' "$1"
}

# Starts the dependent units that were stopped with this one. Otherwise they would stay down.
start_dependents() { # UNIT
    dependents=$(from_file "$(dependents_file "$1")" cat 2>/dev/null)
    [ -n "$dependents" ] || return 0
    IFS=$nl
    # shellcheck disable=SC2086 # a list of lines, split on purpose
    systemctl start --no-block -- $dependents >/dev/null 2>&1
    remove_file "$(dependents_file "$1")"
    unset IFS
}

# Sets start_verb. A unit in a restart loop needs `restart`, because `start` waits for RestartSec. Its count of restarts
# would look like a crash of the new process.
leave_restart_loop() { # UNIT
    unit_props "$1"
    case $prop_sub in
        auto-restart*) start_verb=restart ;;
        *) start_verb=start ;;
    esac
    [ "${prop_restarts:-0}" = 0 ] || systemctl reset-failed -- "$1" >/dev/null 2>&1
}

report_unit() {
    emit active "$prop_active"
    emit sub "$prop_sub"
    emit result "$prop_result"
    # ExecMainCode is the CLD_ value of waitid: 1 exited, 2 killed, 3 dumped core, and 0 while running.
    case $prop_code in
        1) emit exit-code "$prop_status" ;;
        2 | 3) emit exit-signal "$prop_status" ;;
    esac
}

# Prints the path of the drop-in that gives a unit more arguments for one start. It is under /run, so a reboot removes it. While systemd
# has it loaded, a file with the additional suffix .own records the unit's own command for the probe.
joining_drop_in() { # UNIT
    printf '/run/systemd/system/%s.d/zz-quorate-joining.conf' "$1"
}

has_joining_drop_in() { # UNIT
    drop_in=$(joining_drop_in "$1")
    [ -e "$drop_in" ] || [ -e "$drop_in.own" ]
}

remove_joining_drop_in() { # UNIT
    drop_in=$(joining_drop_in "$1")
    remove_file "$drop_in" && systemctl daemon-reload && remove_file "$drop_in.own" || return
    remove_empty_dir "${drop_in%/*}" 2>/dev/null || :
}

# Removes the drop-in of an interrupted run. Needs the variables of unit_props.
remove_stale_drop_in() { # UNIT
    has_joining_drop_in "$1" || return 0
    # Earlier releases let systemd restart the unit with the drop-in. Without it, that loop could start a member that has no data.
    [ -e "$drop_in.own" ] || [ "$prop_active" != activating ] || systemctl stop -- "$1" >/dev/null 2>&1
    output=$(remove_joining_drop_in "$1" 2>&1) || refuse_failed "removing $drop_in" "$output"
}

# Sets $account to the unit's user. It is empty for root, and for a dynamic user, whose directories systemd makes itself.
find_account() { # UNIT
    account=$(systemctl show --no-pager -p User -p DynamicUser -- "$1" 2>/dev/null |
        awk '/^User=/ { user = substr($0, 6) } /^DynamicUser=yes/ { dynamic = 1 } END { if (!dynamic) print user }')
}

# A reboot must not start a member that still waits for its data, because it would form an empty cluster.
enable_at_first_start() { # UNIT
    stage_file "/etc/systemd/system/.$1.quorate-enable" 600 true
}

enable_if_first_start() { # UNIT
    [ -e "/etc/systemd/system/.$1.quorate-enable" ] || return 0
    errors=$({ systemctl --quiet is-enabled -- "$1" || systemctl enable -- "$1"; } 2>&1) || refuse failed "enabling $1: $errors"
    remove_file "/etc/systemd/system/.$1.quorate-enable"
}
