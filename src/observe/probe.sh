#!/bin/sh
# The probe: one look at a host. Constant text; everything that varies comes as arguments.
#
#   probe.sh NONCE MODE NAME OBJECT DIR STORE LOOK...
#
#   NONCE   marks begin and end of the answer, so that banners and echoing rc files around it do no harm
#   MODE    systemd: NAME is a unit, OBJECT its D-Bus path
#           process: NAME is a member, DIR the folder of the process runtime
#           look:    only the LOOK arguments are answered; NAME, OBJECT and DIR are the account, group and further
#                    groups that the member runs as, - where it is the account that looks
#   STORE   where staged releases are: STORE/VERSION/etcd
#   LOOK    data=PATH  binary=PATH  config=PATH  cert=PATH  key=PATH  secret=PATH  env=PATH; or a file by its print,
#           whose digest or version is known and not taken again: digest-of=PRINT  version-of=PRINT; or what whoever changes
#           this member holds (host/lock.sh): lock=PATH
#
# The answer is lines that start with @, a key and words. Lines that follow one belong to it: text where they start with
# >, else base64. It changes nothing on the host. Of environments it tells ETCD_* variables and those that the
# unit puts on the command line, and a file of nothing else whole; of units, those that hold no secret; of certificate files, certificates; private keys only where `secret` asks for them.

most=262144
nl='
'

# A key and words on one line; a value that would break the line is left out.
tell() {
    IFS=' '
    line_of_words=$*
    IFS=$nl
    case $line_of_words in
        *"$nl"*) ;;
        *) printf '@%s\n' "$line_of_words" ;;
    esac
}

# seen LIST VALUE: whether VALUE is a line of LIST.
seen() {
    case $nl$1 in
        *"$nl$2$nl"*) return 0 ;;
        *) return 1 ;;
    esac
}

# absolute PATH BASE: sets $path; fails where it cannot be known here.
absolute() {
    path=${1%/}
    case $path in
        '' | *"$nl"* | *'$'*) return 1 ;;
        /*) return 0 ;;
    esac
    case $2 in
        /*) path=${2%/}/${path#./} ;;
        *) return 1 ;;
    esac
}

# want KIND PATH: remembers something to look at, once, a bounded number of times.
want() {
    [ "$wanted_count" -lt 64 ] || return 0
    if ! seen "$wanted" "$1=$2"; then
        wanted=$wanted$1=$2$nl
        wanted_count=$((wanted_count + 1))
    fi
}

# consider OPTION VALUE BASE: an option of the member that names a path.
consider() {
    case $1 in
        data-dir | wal-dir) absolute "$2" "$3" && want data "$path" ;;
        config-file) absolute "$2" "$3" && want config "$path" ;;
        cert-file | peer-cert-file | client-cert-file | peer-client-cert-file | trusted-ca-file | peer-trusted-ca-file | ca-file | peer-ca-file)
            absolute "$2" "$3" && want cert "$path"
            ;;
        key-file | peer-key-file | client-key-file | peer-client-key-file) absolute "$2" "$3" && want key "$path" ;;
    esac
    return 0
}

# consider_words BASE: options among the lines of $words, as a command line has them.
consider_words() {
    pending=
    for word in $words; do
        word=${word%\"}
        word=${word#\"}
        if [ -n "$pending" ]; then
            consider "$pending" "$word" "$1"
            pending=
            continue
        fi
        case $word in
            -*=*)
                option=${word%%=*}
                option=${option#-}
                consider "${option#-}" "${word#*=}" "$1"
                ;;
            --data-dir | --wal-dir | --config-file | --*-file) pending=${word#--} ;;
            -data-dir | -wal-dir | -config-file | -*-file) pending=${word#-} ;;
        esac
    done
}

# consider_variables BASE: options among the lines of $words, as an environment has them.
consider_variables() {
    for word in $words; do
        word=${word#\"}
        value=${word#*=}
        value=${value#[\"\']}
        value=${value%[\"\']}
        case $word in
            ETCD_DATA_DIR=*) consider data-dir "$value" "$1" ;;
            ETCD_WAL_DIR=*) consider wal-dir "$value" "$1" ;;
            ETCD_CONFIG_FILE=*) consider config-file "$value" "$1" ;;
            ETCD_PEER_*CERT_FILE=* | ETCD_CERT_FILE=* | ETCD_CLIENT_CERT_FILE=* | ETCD_*CA_FILE=*) consider cert-file "$value" "$1" ;;
            ETCD_*KEY_FILE=*) consider key-file "$value" "$1" ;;
        esac
    done
}

# consider_config FILE BASE: options in a config file, where they stand plainly on a line of their own.
consider_config() {
    words=$(head -c "$most" "$1" 2>/dev/null | grep -aE '^[[:space:]]*"?(data-dir|wal-dir|[a-z-]*-file)"?[[:space:]]*:' | head -n 32 | tr -d "\"' \t\r")
    for word in $words; do
        consider "${word%%:*}" "${word#*:}" "$2"
    done
}

# Variables of a file or list, one a line, without those that are nobody's business: $1 holds further names.
ours() {
    grep -aE "^(ETCD_[A-Za-z0-9_]*$1)=" | grep -aviE '^[^=]*(PASSWORD|SECRET)[^=]*='
}

# Sets $systemd_version, once. An unknown version is treated as a current one.
find_systemd_version() {
    [ -z "$systemd_version" ] || return 0
    systemd_version=$(systemctl --version 2>/dev/null)
    systemd_version=${systemd_version#systemd }
    systemd_version=${systemd_version%%[!0-9]*}
    systemd_version=${systemd_version:-999}
}

# Parses an environment file by systemd's grammar and prints one NAME="value" line for each assignment, with \001 for a line break.
# That is done here so that variables which are not etcd's never leave the host. Versions differ only in backslashes: before 241 one
# escapes any character in both kinds of quotes, and before 254 one at the end of a comment continues the comment.
assignments() { # FILE
    ! grep -aqsF "\\" "$1" || find_systemd_version
    head -c "$most" "$1" 2>/dev/null | awk -v version="${systemd_version:-999}" '
        function add(c) { value = value blanks (c == "\"" || c == "\\" ? "\\" c : c == "\n" ? "\001" : c); blanks = "" }
        function finish() {
            sub(/[ \t]+$/, "", key)
            if (key ~ /^[A-Za-z_][A-Za-z0-9_]*$/) print key "=\"" value "\""
            state = ""
        }
        function step(c, ends, blank) {
            ends = c == "\n" || c == "\r"
            blank = c == " " || c == "\t"
            if (escaped) {
                escaped = 0
                if (state == "comment") { if (ends && version >= 254) state = "" }
                else if (state == "\"" && version >= 241) { if (c != "\n") { if (!index("\"\\`$", c)) add("\\"); add(c) } }
                else if (!ends) add(c)
            } else if (state == "") {
                if (c == "#" || c == ";") state = "comment"
                else if (!ends && !blank) { state = "key"; key = c; value = blanks = "" }
            } else if (state == "key") {
                if (ends) state = ""
                else if (c == "=") state = "start"
                else key = key c
            } else if (state == "comment") {
                if (ends) state = ""
                else escaped = c == "\\"
            } else if (state == "\"" || state == "\047") {
                if (c == state) state = "start"
                else if (c == "\\" && (state == "\"" || version < 241)) escaped = 1
                else add(c)
            } else if (ends) finish()
            else if (blank) { if (state == "bare") blanks = blanks c }
            else if (state == "start" && (c == "\"" || c == "\047")) state = c
            else if (c == "\\") { state = "bare"; escaped = 1; add("") }
            else { state = "bare"; add(c) }
        }
        { line = $0 "\n"; size = length(line); for (at = 1; at <= size; at++) step(substr(line, at, 1)) }
        END { if (state != "" && state != "key" && state != "comment") finish() }'
}

# only_ours FILE: whether an environment file holds comments and variables of etcd and Go alone, and no secret.
only_ours() {
    ! grep -aqiE 'password|secret' "$1" 2>/dev/null &&
        ! grep -aqvE "^[[:space:]]*([#;].*|(ETCD[A-Z]*_[A-Za-z0-9_]*|GO[A-Z]+$names)[[:space:]]*=.*)?\$" "$1" 2>/dev/null
}

encode() {
    printf '@%s\n' "$1"
    base64
}

# Text without zero bytes, whose empty lines do not matter: costs no process.
tell_text() { # KEY TEXT
    printf '@%s\n' "$1"
    # shellcheck disable=SC2086 # a line each, split on purpose
    [ -z "$2" ] || printf '>%s\n' $2
}

# The words of $1, which are separated by spaces, as lines of $words.
split() {
    words=
    IFS=' '
    for word in $1; do words=$words$word$nl; done
    IFS=$nl
}

# --- processes

# The command line of $pid as lines of $words, read at most once.
words_of_process() {
    [ -z "$have_words" ] || return 0
    have_words=yes
    # The unit has asked for them already.
    if [ "$pid" = "$main_pid" ] && [ -n "${running_words%"$nl"}" ]; then
        words=${running_words%"$nl"}
        return 0
    fi
    words=$(tr '\0' '\n' 2>/dev/null <"/proc/$pid/cmdline" | head -c "$most")
}

# link_of NAME: $found is where the link NAME of $pid leads, empty where that cannot be known.
link_of() {
    found=
    for line in $links; do
        # The first of these is the link's own name: what follows the arrow is somebody's choice.
        link=${line#*' /proc/'}
        case $link in
            "$pid/$1 -> "*)
                found=${link#"$pid/$1 -> "}
                break
                ;;
        esac
    done
    # Some write a question mark for what they cannot print.
    case ${links:+known}:$found in
        : | *'?'*) found=$(readlink "/proc/$pid/$1" 2>/dev/null) ;;
    esac
}

# fact_of PATH: $found is what is known of it, empty where it is gone.
fact_of() {
    found=
    for line in $facts; do
        case $line in
            "$1|"*)
                found=${line#*"|"}
                return 0
                ;;
        esac
    done
}

# One process for each question, whatever the number of those that are asked about: on a host it costs more than the answer.
ask_of_all() { # PID...
    asked_links='' asked_facts='' asked_environs=''
    for pid in "$@"; do
        asked_links=$asked_links/proc/$pid/exe$nl/proc/$pid/cwd$nl
        asked_facts=$asked_facts/proc/$pid$nl/proc/$pid/exe$nl
        asked_environs=$asked_environs/proc/$pid/environ$nl
    done
    # shellcheck disable=SC2012,SC2086 # names below /proc are numbers; lists of lines, split on purpose
    links=$(ls -ld $asked_links 2>/dev/null)
    # Where a name has a line break, what a line says is anybody's guess (one link is told twice then, or a line is none of
    # these): each link is read by itself then.
    told_links=
    for line in $links; do
        link=${line#*' /proc/'}
        link=${link%%' -> '*}
        case $line in
            l*' /proc/'[0-9]*'/'[ce][wx][de]' -> '* | l*' /proc/'[0-9]*'/'[ce][wx][de]) ;;
            *) link='' ;;
        esac
        if [ -z "$link" ] || seen "$told_links" "$link"; then
            links=
            break
        fi
        told_links=$told_links$link$nl
    done
    # shellcheck disable=SC2086
    facts=$(stat -L -c '%n|%U %u|%d:%i|%d:%i:%s:%y:%z' $asked_facts 2>/dev/null)
    # shellcheck disable=SC2086
    with_options=$(grep -alsz '^ETCD_' $asked_environs 2>/dev/null)$nl
}

# named_etcd PATH: by its name a program is etcd itself, and nothing around it.
named_etcd() {
    case ${1##*/} in
        etcd | etcd[0-9]* | etcd[-_.][v0-9]* | etcd[-_]server*) return 0 ;;
    esac
    return 1
}

# is_etcd FILE: the same by what is in it, whatever it is called.
is_etcd() { LC_ALL=C grep -aqF 'etcdmain.startEtcd' "$1" 2>/dev/null; }

tell_process() {
    pid=$1
    stat=
    IFS= read -r stat 2>/dev/null <"/proc/$pid/stat" || return 0
    IFS=' '
    # shellcheck disable=SC2086 # split on purpose: the fields after the name in parentheses
    set -- ${stat##*) }
    IFS=$nl
    [ "${1:-Z}" != Z ] || return 0
    state=$1
    shift 19
    started=${1:-0}
    link_of exe
    exe=$found
    link_of cwd
    cwd=$found
    # Only etcd itself is told, and what the unit or the pid file names: not an editor that has a file of that name open.
    looks='etcd' words='' have_words=''
    case ${exe% (deleted)} in
        # What starts and watches etcd has its name among the arguments.
        */sh | */dash | */bash | */busybox)
            [ "$pid" = "$main_pid" ] || [ "$pid" = "$file_pid" ] || return 0
            looks='other'
            ;;
        *)
            if ! named_etcd "${exe% (deleted)}"; then
                words_of_process
                first=
                for first in $words; do break; done
                if ! named_etcd "$first"; then
                    [ "$pid" = "$main_pid" ] || [ "$pid" = "$file_pid" ] || return 0
                    is_etcd "/proc/$pid/exe" || looks='other'
                fi
            fi
            ;;
    esac
    # One line for the process, one for what it runs.
    fact_of "/proc/$pid"
    tell process "$pid" "$started" "${found%%|*}"
    [ "$state" != T ] || tell suspended
    [ "$looks" != etcd ] || tell is-etcd
    fact_of "/proc/$pid/exe"
    inode=${found#*|}
    print=${inode##*|}
    inode=${inode%|*}
    if [ -n "$exe" ]; then
        tell exe "${inode:--}" "$exe"
    fi
    tell cwd "$cwd"
    group=
    while IFS= read -r line; do
        case $line in
            *:name=systemd:*.service* | 0::*.service*) group=${line#*:*:} ;;
            *:name=systemd:* | 0::*) group=${group:-${line#*:*:}} ;;
        esac
    done 2>/dev/null <"/proc/$pid/cgroup"
    tell cgroup "$group"
    # Its words are asked for below.
    case $pid in "$main_pid" | "$file_pid") words_of_process ;; esac
    environ='denied'
    if [ -r "/proc/$pid/environ" ]; then
        environ='read'
        if seen "$with_options" "/proc/$pid/environ"; then
            environ='read with options'
            head -c "$most" "/proc/$pid/environ" 2>/dev/null | grep -az '^ETCD_' | grep -azviE '^[^=]*(PASSWORD|SECRET)[^=]*=' | encode environ
        fi
    fi
    tell environ-is "${environ%% *}"
    # Last of these: one that has ended meanwhile has none, and then nothing of the above counts.
    if [ -n "$words" ] && [ "${#words}" -lt "$((most - 1))" ]; then
        encode cmdline 2>/dev/null <"/proc/$pid/cmdline"
    else
        head -c "$most" "/proc/$pid/cmdline" 2>/dev/null | encode cmdline
    fi
    is_ours=no
    case $mode in
        systemd)
            case $pid:$group in
                "$main_pid":* | *:*/"$name" | *:*/"$name"/*) is_ours=yes ;;
            esac
            ;;
        process) [ "$pid" != "$file_pid" ] || is_ours=yes ;;
    esac
    if [ "$is_ours" = yes ]; then
        if [ -n "$inode" ]; then
            want_digest "$inode" "/proc/$pid/exe" "$print"
            running=$running$inode$nl
        fi
        words_of_process
        consider_words "$cwd"
        for first in $words; do
            case $looks:$first in etcd:/*) want binary "$first" ;; esac
            break
        done
        case $looks:$exe in
            *' (deleted)') ;;
            etcd:/*) want binary "$exe" ;;
        esac
        if [ "$environ" = 'read with options' ]; then
            words=$(head -c "$most" "/proc/$pid/environ" 2>/dev/null | tr '\0' '\n' | grep -a '^ETCD_')
            consider_variables "$cwd"
        fi
        [ -z "$base" ] && base=$cwd
        # What a config file said at the start is written down nowhere: where the data is, only the process itself can tell.
        case $looks:$nl$wanted in etcd:*"${nl}config="*) tell_started "$started" && tell_open_data ;; esac
    fi
}

# When $pid was started, in seconds since 1970. The kernel counts in hundredths of a second since it was booted.
tell_started() { # TICKS
    while IFS=' ' read -r word value _; do
        [ "$word" != btime ] || tell started-at "$((value + $1 / 100))"
    done 2>/dev/null </proc/stat
    return 0
}

# The database that $pid has open, and one file of its log: inode and path.
tell_open_data() {
    # shellcheck disable=SC2012 # names below /proc are numbers
    for line in $(ls -l "/proc/$pid/fd" 2>/dev/null | awk '/[.]wal$/ { last = $0 } /\/member\/snap\/db$/ { print } END { print last }'); do
        link=${line%% -> *}
        inode=$(stat -L -c '%d:%i' "/proc/$pid/fd/${link##* }" 2>/dev/null) && tell open-data "$inode" "${line#* -> }"
    done
}

tell_processes() {
    pids=
    set +f
    # One process for all of them; a readlink for each would cost more than everything else.
    # shellcheck disable=SC2012 # names below /proc are numbers
    exes=$(ls -ld /proc/[0-9]*/exe 2>/dev/null)
    # A superset of those whose argv[0] is etcd; tell_process looks closer.
    lines=$(grep -alszE '^(.*/)?etcd(([0-9]|[-_.][v0-9]|[-_]server)[^/]*)?$' /proc/[0-9]*/cmdline 2>/dev/null)
    set -f
    for line in $exes; do
        case $line in
            *'/exe -> '*/etcd | *'/exe -> '*'/etcd (deleted)' | *'/exe -> '*/etcd[-_.0-9]*)
                line=${line%%/exe -> *}
                pids=$pids${line##*/proc/}$nl
                ;;
        esac
    done
    for line in $lines; do
        line=${line#/proc/}
        seen "$pids" "${line%/cmdline}" || pids=$pids${line%/cmdline}$nl
    done
    for pid in $main_pid $file_pid; do
        seen "$pids" "$pid" || pids=$pids$pid$nl
    done
    told_pids='' count=0 more=''
    for pid in $pids; do
        [ "$pid" != "$$" ] || continue
        count=$((count + 1))
        if [ "$count" -gt 64 ]; then
            more=yes
            break
        fi
        told_pids=$told_pids$pid$nl
    done
    [ -n "$told_pids" ] || return 0
    # shellcheck disable=SC2086 # a list of lines, split on purpose
    ask_of_all $told_pids
    for pid in $told_pids; do tell_process "$pid"; done
    [ -z "$more" ] || tell more-processes
}

# --- the unit

# What runs of these units, which systemd stops with the member's, and what hangs on them in turn, as lines of $told.
find_along() { # UNITS
    asked=$1 seen=$nl
    while [ -n "$asked" ]; do
        stopped=
        for other in $asked; do
            case $other in *.service | *.socket | *.timer | *.path) ;; *) continue ;; esac
            case $seen in *"$nl$other$nl"*) continue ;; esac
            seen=$seen$other$nl
            systemctl --quiet is-active -- "$other" || continue
            stopped=$stopped$other$nl
            told=${told}TakesAlong=$other$nl
        done
        [ -n "$stopped" ] || break
        # shellcheck disable=SC2086 # a list of lines, split on purpose
        asked=$(systemctl show --no-pager -p RequiredBy -p BoundBy -p ConsistsOf -- $stopped 2>/dev/null | sed 's/^[A-Za-z]*=//' | tr ' ' '\n')
    done
}

# Of a folder of drop-ins that is new since its last reload, systemd says nothing at all. It tells each name once: one hides another.
find_unread_drop_ins() {
    unit_id=$nl$told
    unit_id=${unit_id#*"${nl}Id="}
    unit_id=${unit_id%%"$nl"*}
    set +f
    for file in "/etc/systemd/system/$unit_id".d/*.conf "/run/systemd/system/$unit_id".d/*.conf; do
        case $files in *"/${file##*/}$nl"*) continue ;; esac
        [ ! -s "$file" ] || told=${told}UnreadDropIn=yes$nl
    done
    set -f
}

# Before version 233, systemd expands the specifiers in a command when it runs the command, and shows them unexpanded. This adds the
# values that do not follow from the unit's name to $told.
find_specifiers() {
    find_systemd_version
    [ "$systemd_version" -lt 233 ] || return 0
    told="${told}Specifier=H $hostname${nl}Specifier=v $(uname -r)$nl"
    told="${told}Specifier=m $(head -n 1 /etc/machine-id 2>/dev/null)$nl"
    told="${told}Specifier=h $(getent passwd "${account:-root}" 2>/dev/null | cut -d : -f 6)$nl"
}

# The unit's own variables, one a line. Older versions of systemctl print a value that has a space without quotes, with \x20, or as
# [unprintable], so its output is used only where the bus cannot be reached.
tell_variables() {
    listed=$(busctl --no-pager get-property org.freedesktop.systemd1 "$object" org.freedesktop.systemd1.Service Environment 2>/dev/null)
    case $listed in
        'as '*)
            printf '%s\n' "$listed" | grep -aoE '"([^"\\]|\\.)*"' | sed 's/^"//' | ours "$names" | encode bus-variables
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
               print out }' | ours "$names" | encode variables
}

tell_unit() {
    command -v systemctl >/dev/null 2>&1 || return 0
    show=$(systemctl show --no-pager -p Id -p LoadState -p ActiveState -p SubState -p UnitFileState -p MainPID \
        -p NeedDaemonReload -p Type -p Restart -p FragmentPath -p DropInPaths -p TimeoutStopUSec -p User \
        -p Group -p SupplementaryGroups -p RequiredBy -p BoundBy -p ConsistsOf \
        -p WorkingDirectory -p ExecStart -p EnvironmentFiles -p Environment -- "$name" 2>/dev/null)
    [ -n "$show" ] || return 0
    names=
    files=
    told=
    environment=
    exec_words=
    hanging=
    for line in $show; do
        case $line in
            Environment=) continue ;;
            Environment=*)
                environment=$environment${line#*=}$nl
                continue
                ;;
            RequiredBy=* | BoundBy=* | ConsistsOf=*)
                split "${line#*=}"
                hanging=$hanging$words
                continue
                ;;
            # Nothing else: a value of the environment could have lines of its own.
            Id=* | LoadState=* | ActiveState=* | SubState=* | UnitFileState=* | MainPID=* | NeedDaemonReload=* | Type=* | Restart=* | \
                FragmentPath=* | DropInPaths=* | TimeoutStopUSec=* | User=* | Group=* | SupplementaryGroups=* | WorkingDirectory=* | \
                ExecStart=* | EnvironmentFile*=*) told=$told$line$nl ;;
            *) continue ;;
        esac
        case $line in
            MainPID=0) ;;
            MainPID=*) main_pid=${line#*=} ;;
            FragmentPath=/*) files=${line#*=}$nl$files ;;
            # A name with a space or another odd character stands in quotes.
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
                # What the unit puts on the command line is no secret of its environment.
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
    [ -z "$hanging" ] || find_along "$hanging"
    [ -z "$files" ] || find_unread_drop_ins
    case $exec_words in *%*) find_specifiers ;; esac
    tell_text unit "$told"
    unit_files=$files
    for file in $files; do
        grep -aqiE 'password|secret' "$file" 2>/dev/null || head -c "$most" "$file" 2>/dev/null | encode "unit-file $file"
    done
    [ -n "$base" ] || base=/
    # `systemctl show` joins arguments with spaces. What runs has the same words: then none has a space in it, and nobody else need
    # be asked, which takes as long again.
    [ -z "$main_pid" ] || running_words=$(tr '\0' '\n' 2>/dev/null <"/proc/$main_pid/cmdline")$nl
    if [ "$running_words" != "$exec_words" ] && command -v busctl >/dev/null 2>&1; then
        tell_text exec "$(busctl --no-pager get-property org.freedesktop.systemd1 "$object" org.freedesktop.systemd1.Service ExecStart 2>/dev/null)"
    fi
    [ -z "$environment" ] || tell_variables
}

# --- the process runtime

# Members that have data in the same folder, where the declared one is not there: NAME TOKEN, by which they are told apart from
# those of other clusters.
tell_beside() {
    set +f
    beside=0
    for file in "$dir"/*/args; do
        other=${file%/args}
        [ -d "$other/data/member" ] || continue
        beside=$((beside + 1))
        [ "$beside" -le 16 ] || break
        token=$(sed -n '/^--initial-cluster-token=/{s///p;q;}' "$file" 2>/dev/null)
        [ -z "$token" ] || tell beside "${other##*/} $token"
    done
    set -f
}

tell_managed() {
    home=$dir/$name
    if [ ! -d "$home" ]; then
        tell_beside
        return 0
    fi
    tell managed "$home"
    base=$home
    want binary "$home/etcd"
    want data "$home/data"
    if [ -f "$home/args" ]; then
        head -c "$most" "$home/args" 2>/dev/null | encode args
        words=$(head -c "$most" "$home/args" 2>/dev/null)
        consider_words "$home"
    fi
    # Its next start has these as its environment, a line each, and nothing else of etcd's.
    if [ -f "$home/env" ]; then
        words=$(head -c "$most" "$home/env" 2>/dev/null | grep -a '^ETCD_')
        if [ -n "$words" ]; then
            consider_variables "$home"
            printf '%s\n' "$words" | grep -aviE '^[^=]*(PASSWORD|SECRET)[^=]*=' | encode managed-env
            ! only_ours "$home/env" || head -c "$most" "$home/env" 2>/dev/null | encode managed-env-whole
        fi
    fi
    if [ -f "$home/pid" ]; then
        IFS= read -r file_pid 2>/dev/null <"$home/pid"
        case $file_pid in
            '' | *[!0-9]*) file_pid= ;;
            *)
                tell pid-file "$file_pid"
                [ -d "/proc/$file_pid" ] || file_pid=
                ;;
        esac
    fi
}

# --- what paths lead to

# The nearest folder above that exists: for the free space of what is not there yet.
nearest() {
    near=$1
    while [ ! -e "$near" ]; do
        near=${near%/*}
        [ -n "$near" ] || near=/
    done
}

tell_space() { # PATH DEVICE, which is empty where it is not known; and by which key
    near=$1 device=$2
    if [ -z "$device" ]; then
        nearest "$1"
        device=$(stat -L -c '%d' "$near" 2>/dev/null)
    fi
    # One file system is asked once.
    case $nl$spaces in
        *"$nl$device:"*)
            space=${spaces#*"$nl$device:"}
            case $spaces in "$device:"*) space=${spaces#"$device:"} ;; esac
            space=${space%%"$nl"*}
            ;;
        *)
            space=$(stat -f -c '%a %S %T' "$near" 2>/dev/null)
            [ -z "$device" ] || spaces=$spaces$device:$space$nl
            ;;
    esac
    tell "${3:-space}" "$space $device"
}

# Rollback points beside a data directory, and the note that lies there while data is replaced.
tell_points() {
    if [ -f "$1.quorate-replacing" ]; then
        head -c "$most" "$1.quorate-replacing" 2>/dev/null | encode replacing
        [ -e "$1/member/quorate-put-in-place" ] || tell not-put-in-place
        # Whoever was started since has written to its log, or to its database.
        set +f
        for part in "$1"/*.wal "$1"/*/*.wal "$1"/member/wal/* "$1"/member/snap/*; do
            # shellcheck disable=SC3013
            if [ -f "$part" ] && [ "$part" -nt "$1.quorate-replacing" ]; then
                tell ran-since
                break
            fi
        done
    fi
    set +f
    points=
    for file in "$1".quorate-*; do
        case $file in
            "$1".quorate-in-*) [ ! -d "$file" ] || tell laid-ready "${file##*.quorate-in-}" ;;
            "$1".quorate-replaced-*) tell aside "${file##*.quorate-replaced-}" ;;
            *) [ ! -d "$file" ] || points=$file$nl$points ;;
        esac
    done
    for file in "$1"/member.quorate-replaced-*; do
        [ ! -d "$file" ] || tell aside "${file##*.quorate-replaced-}"
    done
    for file in "$1"/member.quorate-in-*; do
        [ ! -d "$file" ] || tell laid-ready "${file##*.quorate-in-}"
    done
    set -f
    count=0 notes=
    # The newest first, by their names.
    for file in $points; do
        count=$((count + 1))
        [ "$count" -le 16 ] || break
        notes=$notes$file.json$nl
    done
    [ -n "$notes" ] || return 0
    # A note is one short line, which the shell reads by itself: there may be many of them.
    # shellcheck disable=SC2086 # a list of lines, split on purpose
    sizes=$(stat -L -c '%s %n' $notes 2>/dev/null)
    for file in $notes; do
        note=$file file=${file%.json}
        tell point "$file"
        changed='' files=0
        set +f
        for part in "$file"/*.wal "$file"/member/wal/* "$file"/member/snap/*; do
            [ -f "$part" ] || continue
            files=$((files + 1))
            [ -z "$changed" ] || continue
            # Somebody ran on it: it is no copy of that moment any more. Each shell that a host may have knows -nt.
            # shellcheck disable=SC3013
            if [ "$part" -nt "$note" ]; then changed=yes; fi
        done
        set -f
        tell point-files "$files"
        for line in $sizes; do
            [ "${line#* }" = "$note" ] || continue
            text=
            if [ "${line%% *}" -le 4096 ]; then IFS= read -r text 2>/dev/null <"$note"; fi
            tell_text point-note "$text"
            [ -z "$changed" ] || tell point-changed
            break
        done
    done
}

# Whose log it is: a member that runs says so itself. And whether its cluster has ever served: who is to be a member stands in the
# log from the start, with peer URLs in JSON; client URLs only since there was a leader.
tell_log_head() {
    set +f
    log='' logs=0
    for file in "$1"/*.wal "$1"/member/wal/*.wal; do
        [ -f "$file" ] || continue
        log=$file
        logs=$((logs + 1))
    done
    set -f
    [ -n "$log" ] || return 0
    head -c 512 "$log" 2>/dev/null | encode log-head
    # The cluster version that was decided last, where the version that wrote it says it in the words of the v2 store. A log is
    # mostly zeros that were reserved: taken for ends of lines (-z) they cost a tenth of the time.
    set +f
    ends=$(LC_ALL=C grep -ahozE '/0/version".[0-9]+[.][0-9]+' "$1"/*.wal "$1"/member/wal/*.wal 2>/dev/null | tr '\0' '\n' | tail -n 1)
    set -f
    [ -z "$ends" ] || tell log-ends "${ends##*[!0-9.]}"
    if [ -n "$newest" ] || [ "$logs" -gt 1 ] ||
        head -c 1048576 "$log" 2>/dev/null | grep -aqE 'clientURLs|[^"]https?://'; then
        tell has-served
    fi
}

# What users put into the v2 store under a name that begins with _ is in no listing: $1 holds such paths, a line each.
tell_hidden() {
    for line in $1; do tell v2-hidden "${line#*/1}"; done
}

# Which words of what kind are in the log on standard input, each once, in their order.
words_of_log() { # EXPRESSION
    grep -aozE "$1" | tr '\0' '\n' | awk '!seen[$0]++ { print; if (++count == 65) exit }'
}

# The first cluster version stands near the beginning of the first file. 3.x reserves that file: most of it has never been written,
# and to read that takes longer than all else of a look.
tell_first_log() { # FILE
    hidden='(PUT|POST).{2,3}/1/([^"/]+/)*_[^"/]+' begins='' words=''
    for line in $(head -c 1048576 "$1" 2>/dev/null | words_of_log "/0/version\".[0-9]+[.][0-9]+|$hidden"); do
        case $line in
            /0/*) begins=${begins:-$line} ;;
            *) words=$words$line$nl ;;
        esac
    done
    if [ -n "$(dd if="$1" bs=65536 skip=16 count=1 2>/dev/null | tr -d '\0')" ]; then
        words=$(head -c 8388608 "$1" 2>/dev/null | words_of_log "$hidden")
    fi
    tell_hidden "$words"
}

# The place of a disk that is to hold this folder, by /etc/fstab, and is not mounted: what it holds is not seen.
tell_unmounted() { # PATH
    place=$(FOLDER=$1/ awk 'NR == FNR { mounted[$5]; next }
        $2 ~ /^\/./ && $1 !~ /^#/ && !($2 in mounted) && index(ENVIRON["FOLDER"], $2 "/") == 1 { print $2; exit }' \
        /proc/self/mountinfo /etc/fstab 2>/dev/null)
    [ -z "$place" ] || tell unmounted "$place"
}

# By the list of mounts: a folder that is bound there has the device of the one above.
is_mount_point() { # PATH, without links
    WANTED=$1 awk '{ gsub(/\\040/, " ", $5) } $5 == ENVIRON["WANTED"] { found = 1; exit } END { exit !found }' /proc/self/mountinfo 2>/dev/null
}

tell_data() {
    tell data "$1"
    # One process for all: the folder, its database and the files of its log.
    set +f
    facts=$(stat -L -c '%d|%a %u %U|%s %d:%i|%n' "$1" "$1/.." "$1/member/snap/db" "$1"/member/wal/*.wal "$1"/*.wal 2>/dev/null)
    set -f
    folder='' above='' db='' log_size=0 has_log='' inodes=''
    for line in $facts; do
        size=${line#*|*|}
        size=${size%%|*}
        inodes="$inodes ${size#* }" size=${size%% *}
        case ${line#*|*|*|} in
            "$1") folder=$line ;;
            "$1/..") above=${line%%|*} ;;
            "$1/member/snap/db") db=$size ;;
            # Of so many bytes is one that 3.x has reserved: how much of it is written its size does not say.
            *)
                has_log=yes
                [ "$size" = 64000000 ] || log_size=$((log_size + size))
                ;;
        esac
    done
    [ -d "$1" ] || folder=
    tell_space "$1" "${folder%%|*}"
    # Copies go beside it: to another file system where it is one of its own.
    [ -z "$folder" ] || [ "${above:-${folder%%|*}}" = "${folder%%|*}" ] || tell_space "$1/.." "$above" space-beside
    # Copies and notes of quorate are beside what a link leads to; and they are there also when the data is not.
    real=$(cd -P -- "$1" 2>/dev/null && pwd -P) || real=$(readlink -f "$1" 2>/dev/null)
    tell_points "${real:-$1}"
    [ -d "$1/member" ] || tell_unmounted "$1"
    [ -d "$1" ] || return 0
    folder=${folder#*|}
    tell folder "${folder%%|*}"
    ! is_mount_point "${real:-$1}" || tell mount-point
    [ ! -d "$1/member" ] || tell has-member
    [ -z "$has_log" ] || tell has-log
    tell inodes "${inodes# }"
    [ -z "$db" ] || tell db "$db"
    set +f
    newest='' before=''
    for file in "$1"/member/snap/*.snap; do
        [ ! -f "$file" ] || { before=$newest; newest=$file; }
    done
    set -f
    if [ -n "$newest" ]; then
        size=$(stat -c %s "$newest" "${before:-$newest}" 2>/dev/null)
        # 2.x writes it in place: while it does, the one before says better how large it will be.
        whole=${size#*"$nl"}
        size=${size%%"$nl"*}
        [ "${size:-0}" -ge "${whole:-0}" ] || size=$whole
        tell snap "$size" "${newest##*/}"
        # What users put into the v2 store is below /1; its own users and roles are below /2.
        if LC_ALL=C grep -aqE '"Path":"/(1|2/users|2/roles)/' "$newest" 2>/dev/null; then
            tell snap-v2-keys
            tell_hidden "$(LC_ALL=C grep -aoE '"Path":"/1/([^"/]+/)*_[^"/]+' "$newest" 2>/dev/null | sort -u | head -n 64)"
        fi
        # The v2 store is in it, as JSON, etcd's own part first.
        begins=$(head -c 1048576 "$newest" 2>/dev/null |
            LC_ALL=C grep -aoE '"/0/version"[^{}]*"Value":"[0-9]+[.][0-9]+' | head -n 1)
    else
        # Without one all of the log is there, and in it all that the v2 store holds.
        [ "$log_size" = 0 ] || tell log-size "$log_size"
        tell_first_log "$1/member/wal/0000000000000000-0000000000000000.wal"
    fi
    [ -z "$begins" ] || tell log-begins "${begins##*[!0-9.]}"
    [ -n "$running" ] || tell_log_head "$1"
    measured=$measured$1$nl
}

tell_binary() {
    tell binary "$1"
    if [ ! -e "$1" ]; then
        # Of what is in a folder that this account may not look into nothing is known.
        place=${1%/*}
        while [ -n "$place" ] && [ ! -d "$place" ]; do place=${place%/*}; done
        [ -x "${place:-/}" ] || tell unseen
        tell_space "$1" ''
        return 0
    fi
    words=$(stat -L -c '%d:%i %s %a %u %U|%d:%i:%s:%y:%z' "$1" 2>/dev/null)
    inode=${words%% *}
    tell_space "$1" "${inode%%:*}"
    print=${words#*|}
    words=${words%%|*}
    tell file "$inode" "${words#* }"
    # Taken before its digest: says later whether that is still true.
    tell print "$print"
    [ ! -L "$1" ] || tell link "$(readlink -f "$1")"
    [ -w "${1%/*}/" ] || tell read-only
    [ ! -e "${1%/*}/etcdctl" ] || tell with-etcdctl
    ! denied -x "$1" || tell denied "$account"
    [ -n "$inode" ] && [ -f "$1" ] || return 0
    want_digest "$inode" "$1" "$print"
    # What the member runs now is a program, and no script.
    if ! seen "$running" "$inode"; then
        [ "$(head -c 4 "$1" 2>/dev/null | tr -d '\0' | cut -c 2-4)" = ELF ] || return 0
    fi
    tell elf
    # Something around etcd may start it whatever its arguments are: only etcd itself is asked for its version.
    named_etcd "$1" || is_etcd "$1" || return 0
    if [ -x "$1" ] && ! seen "$asked" "$inode" && ! seen "$known_versions" "$print"; then
        asked=$asked$inode$nl$1$nl
    fi
}

tell_file() {
    tell "$1" "$2"
    if [ ! -f "$2" ]; then
        tell missing
        return 0
    fi
    tell file - "$(stat -L -c '%s %a %u %U %Y' "$2" 2>/dev/null)"
    case $1 in cert | key | config) ! denied -r "$2" || tell denied "$account" ;; esac
    if [ ! -r "$2" ]; then
        tell unreadable
        return 0
    fi
    case $1 in cert | key) tell_public_key "$1" "$2" ;; esac
    [ "$1" != key ] || return 0
    case $1 in
        cert) head -c "$most" "$2" 2>/dev/null | sed -n '/-----BEGIN CERTIFICATE-----/,/-----END CERTIFICATE-----/p' | encode content ;;
        env)
            words=$(assignments "$2" | ours "$names")
            printf '%s\n' "$words" | encode content
            consider_variables "$base"
            only_ours "$2" && head -c "$most" "$2" 2>/dev/null | encode whole
            ;;
        *) head -c "$most" "$2" 2>/dev/null | encode content ;;
    esac
}

# denied -r|-x FILE: whether the account that the member runs as cannot read it, or run it. Tried as that account, so folders above and
# access lists count as well: that root can read a file proves nothing. False where it cannot be tried.
denied() {
    [ -n "$account" ] && [ "$(id -u)" = 0 ] || return 1
    if [ -z "$account_ids" ]; then
        account_ids=none
        # One that is still to be made owns nothing, and is in no group: as any number that nobody has.
        uid=$(id -u -- "$account" 2>/dev/null) || uid=2000000000
        [ "$uid" != 0 ] || return 1
        gid=$(group_id "${account_group:-$(id -g -- "$account" 2>/dev/null || echo "$uid")}") || return 1
        groups=$gid
        IFS=' '
        for group in $(id -G -- "$account" 2>/dev/null) $account_groups; do
            group=$(group_id "$group") && groups=$groups,$group
        done
        IFS=$nl
        account_ids="$uid $gid $groups"
    fi
    [ "$account_ids" != none ] || return 1
    ids=$account_ids
    # shellcheck disable=SC2016 # for the inner shell
    may='if [ "$1" "$2" ]; then echo yes; else echo no; fi'
    verdict=$(setpriv --reuid="${ids%% *}" --regid="$gid" --groups="${ids##* }" sh -c "$may" sh "$1" "$2" 2>/dev/null) ||
        verdict=$(runuser -u "$account" -- sh -c "$may" sh "$1" "$2" 2>/dev/null)
    [ "$verdict" = no ]
}

group_id() {
    case $1 in
        '') return 1 ;;
        *[!0-9]*)
            entry=$(getent group "$1" 2>/dev/null) || return 1
            entry=${entry#*:*:}
            printf '%s\n' "${entry%%:*}"
            ;;
        *) printf '%s\n' "$1" ;;
    esac
}

# The digest of the public key that belongs to a certificate or to a private key; nothing where openssl is missing.
tell_public_key() {
    case $1 in
        cert) public=$(openssl x509 -in "$2" -noout -pubkey 2>/dev/null) ;;
        key) public=$(openssl pkey -in "$2" -passin pass: -pubout 2>/dev/null) ;;
    esac
    [ -n "$public" ] || return 0
    sum=$(printf '%s\n' "$public" | sha256sum)
    tell public-key "${sum%% *}"
}

want_digest() { # INODE PATH PRINT
    if ! seen "$digested_inodes" "$1"; then
        digested_inodes=$digested_inodes$1$nl
        [ -z "$3" ] || tell print-of "$1" "$3"
        seen "$known_digests" "$3" || digested=$digested$1$nl$2$nl
    fi
}

# Where openssl is there, it takes a third of the time.
digest() {
    # The errors go first: a process may be gone by now, and some shells say so.
    sum=$(openssl dgst -sha256 -r 2>/dev/null <"$1") || sum=$(sha256sum 2>/dev/null <"$1") || return 0
    printf '%s\n' "${sum%% *}"
}

version() {
    # With ETCD_UNSUPPORTED_ARCH, 3.4 prints this before its version.
    arch_notice='^running etcd on unsupported architecture'
    if command -v timeout >/dev/null 2>&1; then
        env -i ETCD_UNSUPPORTED_ARCH="$goarch" timeout 5 "$1" --version 2>/dev/null </dev/null | grep -a -m 1 -v "$arch_notice" | cut -c 1-120
    else
        env -i ETCD_UNSUPPORTED_ARCH="$goarch" "$1" --version 2>/dev/null </dev/null | grep -a -m 1 -v "$arch_notice" | cut -c 1-120
    fi
}

# What takes longest, all at once. Each job writes one short line, so lines do not mix.
heavy() {
    # shellcheck disable=SC2086 # lists of lines, split on purpose
    (
        set -- $digested
        while [ $# -ge 2 ]; do
            { tell sha256 "$1" "$(digest "$2")"; } &
            shift 2
        done
        set -- $asked
        while [ $# -ge 2 ]; do
            { tell version "$1" "$(version "$2")"; } &
            shift 2
        done
        for file in $measured; do
            {
                # What a link leads to.
                size=$(du -skH "$file" 2>/dev/null)
                tell size "${size%%[!0-9]*}" "$file"
            } &
        done
        readable=${unit_files:+yes}
        for file in $unit_files; do
            [ -r "$file" ] || readable=
        done
        if [ -n "$readable" ]; then
            {
                case $unit_files in
                    *"$nl"?*) sum=$(cat $unit_files | sha256sum) ;;
                    *) sum=$(sha256sum <"${unit_files%"$nl"}") ;;
                esac
                tell unit-sha256 "${sum%% *}"
            } &
        fi
        wait
    )
}

# The ports that somebody listens on (state 0A), hexadecimal, as the kernel writes them.
tell_listening() {
    # shellcheck disable=SC2046 # a word each, split on purpose
    tell listening $(awk '$4 == "0A" { n = split($2, part, ":"); print part[n] }' /proc/net/tcp /proc/net/tcp6 2>/dev/null | sort -u | head -n 1024)
}

# What looks like a member elsewhere, where there is no unit of that name: files of units that start an etcd, and folders with the
# data of a member. On local disks, not deep, and not for long.
tell_elsewhere() {
    set +f
    # What a unit starts stands behind ExecStart=, or on a line that goes on from there.
    for file in $(grep -alsE '^([[:space:]]*ExecStart[[:space:]]*=|[[:space:]]).*(/etcd(([0-9]|[-_.][v0-9]|[-_]server)[^/[:space:]]*)?([[:space:]:\"]|$)|--?(listen-peer-urls|initial-cluster)[[:space:]=])' \
        /etc/systemd/system/*.service /run/systemd/system/*.service /usr/local/lib/systemd/system/*.service \
        /usr/lib/systemd/system/*.service /etc/systemd/system/*.service.d/*.conf | head -n 16); do
        tell unit-elsewhere "$file"
    done
    set -f
    places=/$nl
    while IFS=' ' read -r device place kind _; do
        # A space in the name of a folder is written as \040 there.
        case $device:$place:$kind in
            *\\* | *:/:* | *:/boot* | *:squashfs | *:iso9660) ;;
            /dev/*:/* | *:zfs) places=$places$place$nl ;;
        esac
    done </proc/mounts
    # shellcheck disable=SC2086 # a list of lines, split on purpose
    places=$(timeout 5 find $places -xdev -maxdepth 12 \
        \( -path /proc -o -path /sys -o -path /dev -o -path /boot -o -path '/usr/[!l]*' -o -path '/usr/lib*' -o -name overlay2 \
        -o -name overlay -o -name 'io.containerd.snapshotter*' -o -name .git -o -name .cargo \) -prune \
        -o -type d \( -path '*/member/wal' -o -path '*/member/snap' \) -print 2>/dev/null)
    searched=$?
    # The layers of containers are many files of others; what a container has written lies in one called diff.
    layers=$(timeout 2 find /var/lib/docker/overlay2 -mindepth 2 -maxdepth 7 -path '*/diff/usr' -prune -o \
        -type d -path '*/diff/*/member/snap' -print 2>/dev/null)
    places=$places$nl$layers
    # A folder that may not be read is 1; there may be no timeout at all.
    [ "$searched" -le 1 ] || tell search-unfinished
    for file in $(printf '%s\n' "$places" | sed 's|/member/[^/]*$||' | sort -u | head -n 16); do
        tell data-elsewhere "$file"
    done
}

# How the member ended, where it does not run, and what its log says of that. A line that a log has from an earlier end is none of
# this one: only an exit status asks for it.
tell_end() {
    case $mode in
        systemd) tell_end_of_unit ;;
        process) tell_end_of_process ;;
    esac
}

# Of the lines on standard input the one that says why an etcd ended: of a fatal error, or the first one of a panic.
last_words() { # OTHERWISE, which is yes where else the last one is taken
    awk -v otherwise="$1" '
        /"level":"(fatal|panic)"|^[-0-9]+ [0-9:.]+ C \||^panic: |no space left|^etcd: |flag provided/ { said = $0 }
        /[^ ]/ { last = $0 }
        END { if (said == "" && otherwise == "yes") said = last; print substr(said, 1, 2000) }' | encode last-words
}

tell_end_of_process() {
    status=
    { IFS= read -r _ && IFS= read -r _ && IFS= read -r status; } 2>/dev/null <"$dir/$name/exit"
    case $status in
        '' | *[!0-9]*) return 0 ;;
    esac
    # Started by hand since then: how that one ended nobody has written down.
    if [ -n "$(find "$dir/$name/log" -newer "$dir/$name/exit" 2>/dev/null)" ]; then
        tell ended unknown
        tail -c 16384 "$dir/$name/log" 2>/dev/null | tail -n 60 | last_words no
        return 0
    fi
    # To the shell, a status above 128 is a signal.
    if [ "$status" -gt 128 ]; then
        tell ended signal "$((status - 128))"
    else
        tell ended status "$status"
        [ "$status" = 0 ] || tail -c 65536 "$dir/$name/log" 2>/dev/null | last_words yes
    fi
}

tell_end_of_unit() {
    command -v systemctl >/dev/null 2>&1 || return 0
    said=$(systemctl show --no-pager -p Result -p ExecMainCode -p ExecMainStatus -p InvocationID -p ExecMainPID -p Id -- "$name" 2>/dev/null)
    how='' status='' start='' last_pid='' unit_id=''
    for line in $said; do
        case $line in
            Result=oom-kill) how=memory ;;
            # As waitid has it: 1 has exited, 2 was killed, 3 was killed and left a core.
            ExecMainCode=1) how=${how:-status} ;;
            ExecMainCode=[23]) how=${how:-signal} ;;
            ExecMainStatus=*) status=${line#*=} ;;
            InvocationID=*) start=${line#*=} ;;
            ExecMainPID=*) last_pid=${line#*=} ;;
            Id=*) unit_id=${line#*=} ;;
        esac
    done
    [ -n "$how" ] || return 0
    tell ended "$how" "$status"
    [ "$how" = status ] && [ "$status" != 0 ] || return 0
    # What it logged since that start. It begins at the end of the journal; where that is damaged, it may take long.
    command -v timeout >/dev/null 2>&1 || return 0
    # Invocation IDs came with systemd 232.
    if [ -n "$start" ]; then set -- "_SYSTEMD_INVOCATION_ID=$start"; else set -- -b "_SYSTEMD_UNIT=$unit_id" "_PID=$last_pid"; fi
    timeout 2 journalctl -q --no-pager -o cat -n 300 "$@" 2>/dev/null | last_words yes
}

# Who holds the lock: only while somebody lives who does. Where there is no flock(1), nobody can tell.
tell_lock() {
    [ -f "$lock" ] && [ ! -L "$lock" ] || return 0
    (flock -s -n 9 || [ $? != 1 ]) 9<"$lock" 2>/dev/null && return 0
    IFS= read -r line 2>/dev/null <"$lock" && tell held "$line"
}

tell_store() {
    nearest "$store"
    above_store=$near
    devices=$(stat -L -c '%d' /var/tmp "$above_store" 2>/dev/null)
    case $devices in *"$nl"*) ;; *) devices=$nl ;; esac
    # Where a v2 backup is made before it is pulled.
    tell scratch /var/tmp
    tell_space /var/tmp "${devices%%"$nl"*}"
    tell store "$store"
    tell_space "$above_store" "${devices#*"$nl"}"
    [ -w "$above_store" ] || tell read-only
    set +f
    staged=
    for file in "$store"/*/etcd; do
        [ ! -f "$file" ] || staged=$staged$file$nl
    done
    notes='' count=0
    # Of plain processes the member is known by its name.
    for file in "$store"/*/settings.*.json; do
        case $mode:${file##*/} in
            process:"settings.$name."* | systemd:*) ;;
            *) continue ;;
        esac
        count=$((count + 1))
        if [ "$count" -le 64 ] && [ -f "$file" ]; then notes=$notes$file$nl; fi
    done
    set -f
    if [ -n "$notes" ]; then
        # shellcheck disable=SC2086 # a list of lines, split on purpose
        for line in $(stat -L -c '%s %n' $notes 2>/dev/null); do
            file=${line#* }
            # One line each, which the shell reads by itself where it is short.
            if [ "${line%% *}" -le 8192 ]; then
                text=
                IFS= read -r text 2>/dev/null <"$file"
                tell_text "kept-settings $file" "$text"
            else
                head -c "$most" "$file" 2>/dev/null | encode "kept-settings $file"
            fi
        done
    fi
    [ -n "$staged" ] || return 0
    # shellcheck disable=SC2086 # a list of lines, split on purpose
    facts=$(stat -L -c '%n|%d:%i|%d:%i:%s:%y:%z' $staged 2>/dev/null)
    count=0
    for file in $staged; do
        count=$((count + 1))
        [ "$count" -le 32 ] || break
        fact_of "$file"
        [ -n "$found" ] || continue
        version=${file%/etcd}
        tell staged "${found%%|*}" "${version##*/}"
        noted=
        { read -r noted _ <"$file.sha256"; } 2>/dev/null
        [ "${#noted}" != 64 ] || tell kept-as "${version##*/}" "$noted"
        want_digest "${found%%|*}" "$file" "${found#*|}"
    done
}

tell_host() {
    system='' machine=''
    { IFS= read -r system </proc/sys/kernel/ostype && IFS= read -r machine </proc/sys/kernel/arch; } 2>/dev/null || {
        system=$(uname -s)
        machine=$(uname -m)
    }
    case $machine in
        x86_64) goarch=amd64 ;;
        aarch64) goarch=arm64 ;;
        i?86) goarch=386 ;;
        *) goarch=$machine ;;
    esac
    tell machine "$system" "$machine"
    hostname=
    IFS= read -r hostname 2>/dev/null </proc/sys/kernel/hostname
    tell hostname "$hostname"
    [ "$(id -u 2>/dev/null)" = 0 ] || tell unprivileged
    [ ! -d /run/systemd/system ] || tell systemd
}

answer_wanted() {
    todo=$wanted
    answered=
    rounds=0
    # A config file names further paths, so what is wanted can grow while it is answered.
    while [ -n "$todo" ] && [ "$rounds" -lt 3 ]; do
        rounds=$((rounds + 1))
        for item in $todo; do
            case $item in
                data=*) tell_data "${item#*=}" ;;
                binary=*) tell_binary "${item#*=}" ;;
                config=*)
                    tell_file config "${item#*=}"
                    consider_config "${item#*=}" "$base"
                    ;;
                *) tell_file "${item%%=*}" "${item#*=}" ;;
            esac
            answered=$answered$item$nl
        done
        todo=
        for item in $wanted; do
            seen "$answered" "$item" || todo=$todo$item$nl
        done
    done
}

main() {
    LC_ALL=C
    export LC_ALL
    PATH=$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
    export PATH
    IFS=$nl
    set -f
    nonce=$1 mode=$2 name=$3 object=$4 dir=$5 store=$6 lock=''
    shift 6
    wanted='' wanted_count=0 main_pid='' file_pid='' base='' names='' unit_files='' systemd_version=''
    running='' running_words='' spaces=''
    digested='' digested_inodes='' asked='' measured='' goarch='' known_digests='' known_versions=''
    account='' account_group='' account_groups='' account_ids='' gid=''
    if [ "$mode" = look ]; then
        [ "$name" = - ] || account=$name
        [ "$object" = - ] || account_group=$object
        [ "$dir" = - ] || account_groups=$dir
    fi
    for item in "$@"; do
        case $item in
            data=/* | binary=/* | config=/* | cert=/* | key=/* | secret=/* | env=/*) want "${item%%=*}" "${item#*=}" ;;
            lock=/*) lock=${item#*=} ;;
            digest-of=?*) known_digests=$known_digests${item#*=}$nl ;;
            version-of=?*) known_versions=$known_versions${item#*=}$nl ;;
        esac
    done
    printf '\n@begin %s 1\n' "$nonce"
    for tool in base64 sha256sum stat readlink grep head tr; do
        command -v "$tool" >/dev/null 2>&1 || tell lacks "$tool"
    done
    tell_host
    case $mode in
        systemd) tell_unit ;;
        process) tell_managed ;;
    esac
    if [ "$mode" != look ]; then
        tell_processes
        tell_store
        tell_lock
        # Whoever starts a member for the first time has to know which ports are taken.
        [ -n "$running" ] || {
            tell_listening
            tell_end
            case $mode:$nl$told in systemd:*"${nl}LoadState=not-found$nl"*) tell_elsewhere ;; esac
        }
    fi
    answer_wanted
    heavy
    printf '@end %s\n' "$nonce"
}

main "$@" </dev/null
