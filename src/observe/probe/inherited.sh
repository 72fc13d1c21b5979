# Reports the variables and limits that a restart would give a running member, and that it does not have now.

# A value goes on after a backslash, or while a quote is open.
print_variables_of_file() { # FILE
    # shellcheck disable=SC2016 # awk expands these
    from_file "$1" env "SOURCE=$1" awk '
        text == "" && /^[ \t]*[#;]/ { next }
        { text = text $0 }
        sub(/\\\r?$/, "", text) || text ~ /^[^=]*=("[^"]*|\047[^\047]*)$/ { next }
        { print ENVIRON["SOURCE"] "|" text; text = "" }'
}

# Prints lines of SOURCE|NAME=VALUE. A later one overrides an earlier one.
print_variables_of_unit() {
    systemctl show-environment | sed "s/^/systemd's own environment|/"
    printf '%s\n' "$environment" | grep -oE '"[^"]*"|[^ ]+' | sed 's/^/its unit|/'
    for item in $wanted; do
        case $item in env=*) print_variables_of_file "${item#env=}" ;; esac
    done
    systemctl show -p UnsetEnvironment -- "$name" | tr '= ' '\n' | sed 's/.*/its unit|&=/'
} 2>/dev/null

# Docker's client gives these to each container that it creates, unless the container sets them.
print_variables_of_docker() { # PID
    grep -qs docker "/proc/$1/cgroup" && ! grep -qsiz '^[a-z]*_proxy=' "/proc/$1/environ" || return 0
    grep -soE '"(https?|no)Proxy" *: *"[^"]*"' /root/.docker/config.json |
        awk -F '"' '{ sub(/Proxy/, "_proxy", $2); print "/root/.docker/config.json|" toupper($2) "=" $4 }'
}

# Reads such lines. The options in the unit's own files are compared elsewhere, and of the others only the names leave the host.
report_new_variables() { # PID
    { tr '\n\0' ' \n' <"/proc/$1/environ" | sed 's/^/|/' && cat; } 2>/dev/null | awk -F '|' -v pid="$1" -v steering="$steering" '
        {
            text = substr($0, length($1) + 2)
            gsub(/[$]\047|["\047\r\t ]/, "", text)
            key = text
            sub(/=.*/, "", key)
            if ($1 == "") running[key] = text
            else { source[key] = $1; next_start[key] = text }
        }
        END {
            for (key in next_start) {
                text = next_start[key]
                if (text == ((key in running) ? running[key] : key "=")) continue
                # Old versions of systemd do not quote a list with spaces, so only its start is known.
                if (text ~ /,$/ && index(running[key], text) == 1) continue
                if (key ~ /^ETCD_/ && source[key] ~ /^systemd/) text = key
                else if (toupper(text) !~ steering) continue
                sub(/=.*@/, "=", text)
                sub(/[?#].*/, "", text)
                print "@profile inherits", pid, source[key] "|" text
            }
        }' | sort
}

report_lower_limits() { # PID
    systemctl show -p LimitNOFILE -p LimitFSIZE -p LimitAS -- "$name" 2>/dev/null | awk -F '  +|=' -v pid="$1" '
        $1 == "Max open files" { running["LimitNOFILE"] = $3 }
        $1 == "Max file size" { running["LimitFSIZE"] = $3 }
        $1 == "Max address space" { running["LimitAS"] = $3 }
        # Old versions of systemd print no limit as the largest number.
        ($1 in running) && $2 ~ /^[0-9]+$/ && length($2) < 19 && (running[$1] == "unlimited" || $2 + 0 < running[$1] + 0) {
            print "@profile inherits", pid, "systemd|" $0
        }' "/proc/$1/limits" - 2>/dev/null
}

report_inherited() {
    for pid in $reported_pids; do
        head -c 1 "/proc/$pid/environ" >/dev/null 2>&1 || continue
        case $mode in
            systemd)
                [ "$pid" = "${main_pid:-}" ] || continue
                print_variables_of_unit | report_new_variables "$pid"
                report_lower_limits "$pid"
                ;;
            container) print_variables_of_docker "$pid" | report_new_variables "$pid" ;;
            *) continue ;;
        esac
        [ -n "$brief" ] || report_surroundings "$pid"
    done
}
