# Reports why the process $silent runs, but does not respond: the limits that it has reached, and the end of its log.
# The log also has the times of its last elections.

# Sets $group to the directory of the process's cgroup for a controller, under either version of cgroups.
find_cgroup() { # CONTROLLER
    group='' unified=''
    while IFS=: read -r _ controllers path; do
        case ,$controllers, in
            ,,) unified=$path ;;
            *",$1,"*) group=/sys/fs/cgroup/$controllers$path ;;
        esac
    done 2>/dev/null <"/proc/$silent/cgroup"
    if [ -f /sys/fs/cgroup/cgroup.controllers ]; then unified=/sys/fs/cgroup$unified; else unified=/sys/fs/cgroup/unified$unified; fi
    group=${group:-$unified}
}

# Sets $value to a number from a file: the word after KEY, or the first word. Fails if that is not a number, such as `max`.
read_number() { # FILE [KEY]
    value=$(awk -v key="${2-}" 'key == "" { print $1; exit } $1 == key { print $2; exit }' "$1" 2>/dev/null)
    case $value in '' | *[!0-9]*) return 1 ;; esac
}

report_suspension() {
    find_cgroup freezer
    if grep -qs '^FR' "$group/freezer.state"; then
        emit limit frozen THAWED "$group/freezer.state"
    elif grep -qsx 1 "$unified/cgroup.freeze"; then
        emit limit frozen 0 "$unified/cgroup.freeze"
    elif grep -qs '^State:.t' "/proc/$silent/status" && read_number "/proc/$silent/status" TracerPid:; then
        emit limit traced "$value"
    fi
}

report_exhausted_counts() {
    most=$(awk '/^Max open files/ { print $4 }' "/proc/$silent/limits" 2>/dev/null)
    # shellcheck disable=SC2012 # names below /proc are numbers
    open=$(ls "/proc/$silent/fd" 2>/dev/null | wc -l)
    # etcd keeps 150 descriptors for itself, and accepts no client beyond the rest.
    case $most in '' | *[!0-9]*) ;; *) [ "$((open + 150))" -lt "$most" ] || emit limit open-files "$most" ;; esac
    find_cgroup pids
    if read_number "$group/pids.max" && most=$value && read_number "$group/pids.current" && [ "$value" -ge "$most" ]; then
        emit limit tasks "$most"
    fi
}

# Prints the counters that rise while the process is throttled, and its threads that are in an uninterruptible wait.
print_sample() {
    find_cgroup cpu
    awk '$1 == "nr_periods" || $1 == "nr_throttled"' "$group/cpu.stat" 2>/dev/null
    find_cgroup memory
    awk '$1 == "high" || $1 == "max" { sum += $2 } END { print "reclaims", sum + 0 }' "$group/memory.events" 2>/dev/null
    ! read_number "$group/memory.failcnt" || echo "reclaims $value"
    ! grep -qsx 'under_oom 1' "$group/memory.oom_control" || echo exhausted
    set +f
    grep -ls '^State:.D' "/proc/$silent"/task/*/status | sed 's/^/waits /'
    set -f
}

# A limit that is merely set does no harm, so two samples show whether it bites.
report_throttling() {
    throttled=$({ print_sample && sleep 1 && echo later && print_sample; } | awk '
        $1 == "later" { sign = 1; next }
        $1 == "exhausted" { exhausted = 1; next }
        $1 == "waits" { if (sign && $2 in waited) disk = 1; waited[$2]; next }
        { added[$1] += sign ? $2 : -$2 }
        END {
            if (exhausted || added["reclaims"] >= 10) print "memory"
            else if (disk) print "disk"
            else if (added["nr_throttled"] * 2 > added["nr_periods"]) print "cpu"
        }')
    case $throttled in
        memory)
            find_cgroup memory
            if read_number "$group/memory.high" || read_number "$group/memory.max" || read_number "$group/memory.limit_in_bytes"; then
                emit limit memory "$value"
            fi
            ;;
        disk) emit limit disk-wait ;;
        cpu)
            find_cgroup cpu
            # check-scripts: these are the kernel's files
            emit limit cpu "$(cat "$group/cpu.max" "$group/cpu.cfs_quota_us" "$group/cpu.cfs_period_us" 2>/dev/null | tr '\n' ' ' |
                awk '$2 > 0 { print int(($1 * 100 + $2 - 1) / $2) }')"
            ;;
    esac
}

print_recent_log() { # PID MAX-BYTES JOURNAL-OPTION...
    log_file=/proc/$1/fd/2 max_bytes=$2
    shift 2
    if [ -f "$log_file" ]; then
        from_file "$log_file" tail -c "$max_bytes"
    elif [ "$mode" = pod ]; then
        print_pod_log
    elif [ "$mode:$name" = container:- ]; then
        split "$own_state"
        # shellcheck disable=SC2086 # a list of lines, split on purpose
        set -- $words
        [ $# -lt 6 ] || print_container_log "$5" "$6"
    elif [ "$mode" != process ]; then
        timeout 2 journalctl -q --no-pager -b "$@" -u "$name"
    fi
}

# Keeps the end of standard input, from the last start on.
report_recent_log() {
    tail -n 200 | awk '
        /"msg":"(Running: |starting an etcd server)"| etcd Version: / { lines = ""; next }
        { lines = lines substr($0, 1, 1000) "\n" }
        END { printf "%s", lines }' | encode recent-log
}

report_silent() {
    report_suspension
    report_exhausted_counts
    report_throttling
    [ -d "/proc/$silent" ] || emit silent-exited
    print_recent_log "$silent" 262144 -o cat -n 200 2>/dev/null | report_recent_log
}

report_elections() {
    print_recent_log "$elections" 8388608 -o short-unix --since=-15min 2>/dev/null |
        grep -aE 'raft.node: [0-9a-f]+ (elected|changed) leader' | tail -n 100 | encode election-log
}
