# Reports the surroundings of a member, so that one in trouble can be compared with its peers and with its own past.

report_kernel() {
    IFS= read -r line 2>/dev/null </proc/sys/kernel/osrelease && emit profile kernel "$line"
    awk '$1 == "btime" { print "@profile boot", $2 }' /proc/stat 2>/dev/null
}

# Any variable may hold a secret, so only those that are known to steer Go, the network or the loader leave the host.
steering='^(GO(GC|MAXPROCS|MEMLIMIT|DEBUG)|(HTTPS?|NO|ALL)_PROXY|SSL_CERT_(FILE|DIR)|LD_PRELOAD|TZ|TMPDIR)='

report_surroundings() { # PID
    awk -F '  +' -v pid="$1" '/^Max (cpu time|file size|data size|open files|locked memory|address space)/ {
        print "@profile limit", pid, substr($1, 5) "=" $2 }' "/proc/$1/limits" 2>/dev/null
    [ -r "/proc/$1/environ" ] || return 0
    emit profile environment "$1"
    tr '\n\0' ' \n' 2>/dev/null <"/proc/$1/environ" | awk -v pid="$1" -v steering="$steering" '
        toupper($0) ~ steering {
            sub(/=.*@/, "=")
            sub(/[?#].*/, "")
            print "@profile environment", pid, substr($0, 1, 4000)
        }'
}

# What the unit imposes on its process, which is also known while there is none.
report_unit_properties() {
    properties=LoadState,Type,User,Group,WorkingDirectory,RuntimeMaxUSec,TimeoutStartUSec,DropInPaths
    properties=$properties,LimitNOFILE,LimitFSIZE,LimitAS,LimitDATA,LimitCPU,MemoryMax,MemoryHigh,CPUQuotaPerSecUSec
    properties=$properties,ProtectSystem,ProtectHome,ReadOnlyPaths,ReadWritePaths,InaccessiblePaths,SystemCallFilter
    properties=$properties,PrivateNetwork,IPAddressDeny,RestrictAddressFamilies
    for line in $(systemctl show --no-pager -p "$properties" -- "$name" 2>/dev/null); do
        emit profile unit "$line"
    done
}

# Reads pairs of lines, a path and its real directory, and reports the mount that holds each.
report_mounts() {
    awk 'BEGIN {
            while ((getline <"/proc/self/mountinfo") > 0) {
                gsub(/\\040/, " ", $5)
                flags = ($6 ~ /^ro/ || $NF ~ /^ro(,|$)/ ? ", read-only" : "") ($6 ~ /noexec/ ? ", noexec" : "")
                mounts[$5] = $5 " (" $(NF - 2) flags ")"
            }
        }
        {
            getline place
            while (place != "" && !(place in mounts)) sub(/\/[^\/]*$/, "", place)
            print "@profile mount", mounts[place == "" ? "/" : place] "|" $0
        }' 2>/dev/null
}

report_paths() {
    paths=''
    for item in $wanted; do
        file=${item#*=}
        case $item in
            data=*) paths=$paths$file$nl$file/member/wal$nl$file/member/snap/db$nl ;;
            binary=* | config=* | cert=* | key=*) paths=$paths$file$nl ;;
        esac
    done
    [ -n "$paths" ] || return 0
    # shellcheck disable=SC2086 # a list of lines, split on purpose
    stat -L -c '@profile owner %U:%G, mode %a|%n' $paths 2>/dev/null
    for file in $paths; do
        nearest "$file"
        if [ -d "$near" ]; then mount_dir=$near; else mount_dir=${near%/*}/; fi
        if cd -P -- "$mount_dir" 2>/dev/null; then printf '%s\n' "$file" "$PWD"; fi
    done | report_mounts
}

# Reports what a run would miss on this host. An observation writes nothing, so it goes by the free blocks and inodes.
report_support_for_runs() {
    [ "$own_uid" = 0 ] || return 0
    nearest /run/quorate
    case $(stat -f -c '%f %d %c' -- "$near" 2>/dev/null) in
        '0 '* | *' 0 '[1-9]*) emit profile lacks run-space ;;
        *) [ -w "$near" ] || emit profile lacks run-space ;;
    esac
    can_destroy_sockets || emit profile lacks socket-reset
}

can_destroy_sockets() {
    command -v ss >/dev/null 2>&1 || return
    IFS= read -r line 2>/dev/null </proc/sys/kernel/osrelease
    { cat "/boot/config-$line" || cat "/lib/modules/$line/config" || gzip -dc /proc/config.gz; } 2>/dev/null |
        grep -qx CONFIG_INET_DIAG_DESTROY=y
}

report_profile() {
    [ "$mode" = look ] || report_support_for_runs
    # A plan needs it only to explain why a member is down.
    [ -n "$brief" ] || [ -z "$running" ] || return 0
    report_paths
    [ "$mode" != look ] || return 0
    report_kernel
    for pid in $reported_pids; do report_surroundings "$pid"; done
    [ "$mode" != systemd ] || report_unit_properties
}
