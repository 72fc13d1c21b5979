# shellcheck shell=sh
# Finds out what other programs are doing on the host.

# Prints each open file and working directory: its link in /proc, a space, and its path.
open_paths() {
    set +f
    ls -lq /proc/[0-9]*/cwd /proc/[0-9]*/fd/ 2>/dev/null | awk '
        /^\/proc\/[0-9]+\/fd\/:$/ { folder = substr($0, 1, length($0) - 1); next }
        { arrow = index($0, " -> /") }
        arrow {
            words = split(substr($0, 1, arrow - 1), word, " ")
            print (word[words] ~ /^\// ? "" : folder) word[words], substr($0, arrow + 4)
        }'
    set -f
}

# Sets $process to the name and the ID of a process, and fails if it has exited.
name_process() { # PID
    { IFS= read -r process <"/proc/$1/comm"; } 2>/dev/null || return 1
    process="$process (process $1)"
}

# Reports what a reboot would interrupt or defy.
report_activity() {
    report_package_managers
    report_inhibitors
    if grep -qsE '^MODE=(reboot|poweroff|halt|kexec|soft-reboot)' /run/systemd/shutdown/scheduled ||
        [ "$(systemctl is-system-running 2>/dev/null)" = stopping ]; then
        emit shutdown-pending yes
    fi
}

# Their locks are more telling than their names: a query takes none, and neither does a package manager in a container.
report_package_managers() {
    open_paths | grep -E ' /.*/(dpkg/lock(-frontend)?|apt/archives/lock|[.]rpm[.]lock|pacman/db[.]lck|apk/db/lock)$' |
        while read -r link path; do
            pid=${link#/proc/}
            [ "$(stat -L -c %d:%i "$link" 2>/dev/null)" = "$(stat -L -c %d:%i "$path" 2>&1)" ] || continue
            ! name_process "${pid%%/*}" || emit package-manager "$process"
        done
    for file in /run/zypp.pid /run/yum.pid /var/lib/dnf/rpmdb_lock.pid; do
        [ -f "$file" ] || continue
        pid=$(from_file "$file" head -n 1 2>/dev/null)
        case $pid in '' | *[!0-9]*) continue ;; esac
        # A stale file may name an unrelated process.
        name_process "$pid" || continue
        case $process in *zypp* | *yum* | *dnf* | *ython* | *ackagekit*) emit package-manager "$process" ;; esac
    done
}

# Before version 257, systemctl ignores inhibitors for root. Its --check-inhibitors also refuses while any other user is
# logged in, which includes our own login before sudo.
report_inhibitors() {
    [ -n "$(ls -A /run/systemd/inhibit 2>/dev/null)" ] || return 0
    if ! listed=$(with_timeout 10 busctl call org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager \
        ListInhibitors 2>/dev/null); then
        emit inhibitor "logind has inhibitors, and does not list them"
        return 0
    fi
    # Each has four strings: what, who, why and the mode.
    printf '%s\n' "$listed" | grep -aoE '"([^"\\]|\\.)*"' | awk '
        { text[NR % 4] = substr($0, 2, length($0) - 2) }
        NR % 4 == 0 && text[1] ~ /shutdown/ && text[0] ~ /^block/ { print text[2] ": " text[3] }' | emit_lines inhibitor
}
