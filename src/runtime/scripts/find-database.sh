# Reports whether the database file of a running member is missing: DATA. A file that this account may not see is not missing.
main() {
    db=$1/member/snap/db
    case $(ls -Ld -- "$db" 2>&1 >/dev/null) in
        *'No such file or directory'*) ;;
        *) done_with ok ;;
    esac
    # The member may have its own mount namespace.
    set +f
    for process in /proc/[0-9]*; do
        if [ -f "$process/root$db" ] && [ "$(cat "$process/comm" 2>/dev/null)" = etcd ]; then done_with ok; fi
    done
    set -f
    tell missing "$db"
    done_with ok
}
main "$@" </dev/null
