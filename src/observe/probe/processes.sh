# Finds the etcd processes on the host.

# Sets $words to the command line of $pid, one word per line. Reads it at most once.
read_cmdline() {
    [ -z "$have_words" ] || return 0
    have_words=yes
    # The unit check has already read it.
    if [ "$pid" = "$main_pid" ] && [ -n "${running_words%"$nl"}" ]; then
        words=${running_words%"$nl"}
        return 0
    fi
    words=$(tr '\0' '\n' 2>/dev/null <"/proc/$pid/cmdline" | head -c "$max")
}

# link_of NAME: sets $found to the target of /proc/$pid/NAME, or to empty if it is unknown.
link_of() {
    found=
    for line in $links; do
        # Use the first match, which is the link's own name. The target after the arrow can be any text.
        link=${line#*' /proc/'}
        case $link in
            "$pid/$1 -> "*)
                found=${link#"$pid/$1 -> "}
                break
                ;;
        esac
    done
    # Some versions of ls print a question mark for unprintable characters.
    case ${links:+known}:$found in
        : | *'?'*) found=$(readlink "/proc/$pid/$1" 2>/dev/null) ;;
    esac
}

# fact_of PATH: sets $found to the stat output for PATH, or to empty if it is gone.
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

# Runs each query once for all pids, because starting a process costs more than the query itself.
query_processes() { # PID...
    link_paths='' stat_paths='' environ_paths=''
    for pid in "$@"; do
        link_paths=$link_paths/proc/$pid/exe$nl/proc/$pid/cwd$nl
        stat_paths=$stat_paths/proc/$pid$nl/proc/$pid/exe$nl
        environ_paths=$environ_paths/proc/$pid/environ$nl
    done
    # shellcheck disable=SC2012,SC2086 # names below /proc are numbers; lists of lines, split on purpose
    links=$(ls -ld $link_paths 2>/dev/null)
    # A line break in a name makes the output ambiguous: a link appears twice, or a line has an unexpected form. In that
    # case each link is read separately.
    listed_links=
    for line in $links; do
        link=${line#*' /proc/'}
        link=${link%%' -> '*}
        case $line in
            l*' /proc/'[0-9]*'/'[ce][wx][de]' -> '* | l*' /proc/'[0-9]*'/'[ce][wx][de]) ;;
            *) link='' ;;
        esac
        if [ -z "$link" ] || in_list "$listed_links" "$link"; then
            links=
            break
        fi
        listed_links=$listed_links$link$nl
    done
    # shellcheck disable=SC2086
    facts=$(stat -L -c '%n|%U %u|%d:%i|%d:%i:%s:%y:%z' $stat_paths 2>/dev/null)
    # shellcheck disable=SC2086
    with_options=$(grep -alsz '^ETCD_' $environ_paths 2>/dev/null)$nl
}

# named_etcd PATH: succeeds if the file name identifies etcd itself, not a wrapper.
named_etcd() {
    case ${1##*/} in
        etcd | etcd[0-9]* | etcd[-_.][v0-9]* | etcd[-_]server*) return 0 ;;
    esac
    return 1
}

# is_etcd FILE: succeeds if the content identifies etcd, whatever the file name.
is_etcd() { from_file "$1" grep -aqF 'etcdmain.startEtcd' 2>/dev/null; }

report_process() {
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
    # Report only etcd itself and the process that the unit or pid file names, not an editor that has a file called etcd
    # open.
    process_kind='etcd' words='' have_words=''
    case ${exe% (deleted)} in
        # A shell that supervises etcd has its name among the arguments.
        */sh | */dash | */bash | */busybox)
            [ "$pid" = "$main_pid" ] || [ "$pid" = "$file_pid" ] || return 0
            process_kind='other'
            ;;
        *)
            if ! named_etcd "${exe% (deleted)}"; then
                read_cmdline
                first=
                for first in $words; do break; done
                if ! named_etcd "$first"; then
                    [ "$pid" = "$main_pid" ] || [ "$pid" = "$file_pid" ] || return 0
                    is_etcd "/proc/$pid/exe" || process_kind='other'
                fi
            fi
            ;;
    esac
    case $exe in /opt/bitnami/*) ! is_temporary "$pid" || return 0 ;; esac
    # One record for the process and one for its executable.
    fact_of "/proc/$pid"
    emit process "$pid" "$started" "${found%%|*}"
    [ "$state" != T ] || emit suspended
    [ "$process_kind" != etcd ] || emit is-etcd
    fact_of "/proc/$pid/exe"
    inode=${found#*|}
    print=${inode##*|}
    inode=${inode%|*}
    if [ -n "$exe" ]; then
        emit exe "${inode:--}" "$exe"
    fi
    emit cwd "$cwd"
    group=
    while IFS= read -r line; do
        case $line in
            *:name=systemd:*.service* | 0::*.service*) group=${line#*:*:} ;;
            *:name=systemd:* | 0::*) group=${group:-${line#*:*:}} ;;
        esac
    done 2>/dev/null <"/proc/$pid/cgroup"
    emit cgroup "$group"
    # Its command line is needed below.
    case $pid in "$main_pid" | "$file_pid") read_cmdline ;; esac
    environ='denied'
    if [ -r "/proc/$pid/environ" ]; then
        environ='read'
        if in_list "$with_options" "/proc/$pid/environ"; then
            environ='read-options'
            grep -asz '^ETCD_' "/proc/$pid/environ" | grep -azviE '^[^=]*(PASSWORD|SECRET)[^=]*=' | encode environ
        fi
    fi
    emit environ-is "${environ%% *}"
    # Read the command line last. It is empty if the process has exited meanwhile, which invalidates the records above.
    if [ -n "$words" ] && [ "${#words}" -lt "$((max - 1))" ]; then
        encode cmdline 2>/dev/null <"/proc/$pid/cmdline"
    else
        head -c "$max" "/proc/$pid/cmdline" 2>/dev/null | encode cmdline
    fi
    is_ours=no
    case $mode in
        systemd)
            # Any account can give a control group of its own the unit's name, so only the whole path counts.
            case $pid:$group/ in
                "$main_pid":* | "$pid:${unit_group:-none}"/*) is_ours=yes ;;
                */"$name"/* | */"${unit_id:-$name}"/*) emit outside-unit ;;
            esac
            ;;
        process) [ "$pid" != "$file_pid" ] || is_ours=yes ;;
    esac
    if [ "$is_ours" = yes ]; then
        [ "$process_kind" != etcd ] || runs_etcd=yes
        if [ -n "$inode" ]; then
            want_digest "$inode" "/proc/$pid/exe" "$print"
            running=$running$inode$nl
        fi
        read_cmdline
        consider_words "$cwd"
        for first in $words; do
            case $process_kind:$first in etcd:/*) want binary "$first" ;; esac
            break
        done
        case $process_kind:$exe in
            *' (deleted)') ;;
            etcd:/*) want binary "$exe" ;;
        esac
        if [ "$environ" = 'read-options' ]; then
            words=$(tr '\0' '\n' 2>/dev/null <"/proc/$pid/environ")
            consider_variables "$cwd"
        fi
        [ -z "$base" ] && base=$cwd
        # The config file may have changed since the start, so only the process's open files show where the data is.
        case $process_kind:$nl$wanted in etcd:*"${nl}config="*) report_open_data ;; esac
        [ "$process_kind" != etcd ] || report_started "$started"
    fi
}

# Reports the start time of $pid in Unix seconds. The kernel counts hundredths of a second since boot.
report_started() { # TICKS
    while IFS=' ' read -r word value _; do
        [ "$word" != btime ] || emit started-at "$((value + $1 / 100))"
    done 2>/dev/null </proc/stat
    return 0
}

# Reports the inode and path of the database and of one WAL file that $pid has open.
report_open_data() {
    # shellcheck disable=SC2012 # names below /proc are numbers
    for line in $(ls -l "/proc/$pid/fd" 2>/dev/null | awk '/[.]wal$/ { last = $0 } /\/member\/snap\/db$/ { print } END { print last }'); do
        link=${line%% -> *}
        inode=$(stat -L -c '%d:%i' "/proc/$pid/fd/${link##* }" 2>/dev/null) && emit open-data "$inode" "${line#* -> }"
    done
}

report_processes() {
    pids=
    set +f
    # Use one ls for all processes. A readlink for each would cost more than the rest of the probe.
    # shellcheck disable=SC2012 # names below /proc are numbers
    exes=$(ls -ld /proc/[0-9]*/exe 2>/dev/null)
    # A superset of the processes whose argv[0] is etcd. report_process checks each one.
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
        in_list "$pids" "${line%/cmdline}" || pids=$pids${line%/cmdline}$nl
    done
    for pid in $main_pid $file_pid; do
        in_list "$pids" "$pid" || pids=$pids$pid$nl
    done
    reported_pids='' count=0 more=''
    for pid in $pids; do
        [ "$pid" != "$$" ] || continue
        count=$((count + 1))
        if [ "$count" -gt 64 ]; then
            more=yes
            break
        fi
        reported_pids=$reported_pids$pid$nl
    done
    [ -n "$reported_pids" ] || return 0
    # shellcheck disable=SC2086 # a list of lines, split on purpose
    query_processes $reported_pids
    for pid in $reported_pids; do report_process "$pid"; done
    [ -z "$more" ] || emit more-processes
}
