# Makes a unit join an existing cluster for one start. Arguments: UNIT WORDS [SECONDS].
#
# A drop-in appends WORDS, quoted for a unit file, to the unit's command. etcd uses the last occurrence of a flag, and
# the rest of the command is preserved. The drop-in is under /run, so a reboot removes it, and the unit itself is not
# changed.
#
# With SECONDS, this also starts the unit, and removes the drop-in as soon as the process exists or the time is up. No
# restart can then get WORDS, even if the connection is lost meanwhile.
main() {
    unit_props "$1"
    drop_in=$(joining_drop_in "$1")
    # A drop-in from an earlier attempt would already be part of the command.
    if [ -e "$drop_in" ]; then
        rm -f -- "$drop_in"
        systemctl daemon-reload >/dev/null 2>&1
    fi
    command=$(own_command "$1")
    [ -n "$command" ] || refuse failed "cannot append arguments to the command of $1 (this requires busctl and a single ExecStart)"
    # From 3.3 on, etcd exits if an option is both a flag and a variable.
    variables='ETCD_INITIAL_CLUSTER ETCD_INITIAL_CLUSTER_STATE'
    case $2 in *'"--config-file="'*) variables="$variables ETCD_CONFIG_FILE" ;; esac
    case $2 in *--force-new-cluster=*) variables="$variables ETCD_FORCE_NEW_CLUSTER" ;; esac
    case $2 in *--snapshot-count=*) variables="$variables ETCD_SNAPSHOT_COUNT" ;; esac
    if [ -n "${3-}" ]; then trap '' HUP INT PIPE TERM; fi
    output=$({ mkdir -p -- "${drop_in%/*}" &&
        printf '[Service]\nExecStart=\nExecStart=%s %s\nUnsetEnvironment=%s\n' "$command" "$2" "$variables" >"$drop_in.part" &&
        mv -f -- "$drop_in.part" "$drop_in"; } 2>&1) || {
        rm -f -- "$drop_in.part"
        refuse_failed "writing $drop_in" "$output"
    }
    if [ -n "${3-}" ]; then
        start_once "$1" "$3"
    else
        output=$(systemctl daemon-reload 2>&1) || refuse failed "systemctl daemon-reload: $output"
    fi
    emit path "$drop_in"
    finish ok
}

start_once() { # UNIT SECONDS
    systemctl reset-failed -- "$1" >/dev/null 2>&1
    before=$(last_start "$1")
    problem=$({ systemctl daemon-reload && systemctl start --no-block -- "$1"; } 2>&1)
    code=$?
    now
    deadline=$((now + $2 * 100))
    while [ "$code" = 0 ] && [ "$now" -lt "$deadline" ] && ! systemctl -q is-failed -- "$1"; do
        case $(last_start "$1") in
            "$before" | *=0) short_sleep 02 ;;
            *) break ;;
        esac
        now
    done
    output=$(remove_joining_drop_in "$1" 2>&1) || refuse_failed "removing $drop_in" "$output"
    [ "$code" = 0 ] || refuse failed "starting $1: $problem"
}

last_start() { # UNIT
    systemctl show --no-pager -p ExecMainStartTimestampMonotonic -- "$1" 2>/dev/null
}

# Prints the unit's command as systemd reports it, with each word quoted. `%` specifiers are expanded from systemd 233
# on, and `$` variables are not. Prints nothing unless there is exactly one command.
own_command() { # UNIT
    set -- "$(busctl --no-pager call org.freedesktop.systemd1 /org/freedesktop/systemd1 \
        org.freedesktop.systemd1.Manager LoadUnit s "$1" 2>/dev/null)"
    object=${1#*\"}
    start=$(busctl --no-pager get-property org.freedesktop.systemd1 "${object%\"*}" org.freedesktop.systemd1.Service ExecStart 2>/dev/null)
    case $start in *%*) version=$(systemctl --version 2>/dev/null | awk 'NR == 1 { print $2 + 0 }') ;; esac
    printf '%s\n' "$start" |
        awk -v version="${version:-999}" '$2 == 1 {
            rest = $0
            while (match(rest, /"([^"\\]|\\.)*"/)) {
                word[++words] = substr(rest, RSTART, RLENGTH)
                rest = substr(rest, RSTART + RLENGTH)
            }
            # The words are the path of the program, argv[0], and then the arguments.
            line = word[1]
            for (i = 3; i <= words; i++) line = line " " word[i]
            if (version >= 233) gsub(/%/, "%%", line)
            print line
        }'
}
main "$@" </dev/null
