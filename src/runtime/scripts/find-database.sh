# Reports whether the database file of a running member is missing: DATA. A file that this account may not see is not missing.
main() {
    db=$1/member/snap/db
    case $(ls -Ld -- "$db" 2>&1 >/dev/null) in
        *'No such file or directory'*) ;;
        *) finish ok ;;
    esac
    # The member may have its own mount namespace.
    set +f
    for process in /proc/[0-9]*; do
        if [ -f "$process/root$db" ] && [ "$(from_file "$process/comm" cat 2>/dev/null)" = etcd ]; then finish ok; fi
    done
    set -f
    emit missing "$db"
    finish ok
}
