# Reports the current state and process of a unit. Arguments: UNIT WANT-DIGEST.
main() {
    unit=$1 want=$2
    unit_props "$unit"
    main_pid=${prop_main:-0}
    [ "$main_pid" != 0 ] || finish ok
    read_exe "$main_pid"
    case ${exe##*/} in
        *etcd*) ;;
        *) find_in_group ;;
    esac
    read_process "$main_pid" || finish ok
    report_process "$main_pid" "$want"
    finish ok
}

# A unit may start etcd through a wrapper that keeps running. etcd is then another process in the unit's control group.
find_in_group() {
    for root in /sys/fs/cgroup /sys/fs/cgroup/systemd; do
        [ -r "$root$prop_group/cgroup.procs" ] || continue
        while read -r candidate; do
            read_exe "$candidate"
            case ${exe##*/} in
                *etcd*)
                    main_pid=$candidate
                    return 0
                    ;;
            esac
        done <"$root$prop_group/cgroup.procs"
    done
}
