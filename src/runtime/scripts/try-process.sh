# Makes a trial start of a member of the process runtime. Arguments: DATA WAL COPY SECONDS LINES DIR ARGUMENT...
main() {
    data=$1 wal=$2 copies=$3 seconds=$4 lines=$5 dir=$6
    shift 6
    [ "$copies" = no ] || require_own_network
    [ -d "$dir" ] || refuse missing "$dir does not exist"
    enter_home "$dir"
    program_account=
    own=$(from_file ./args cat 2>&1) || refuse missing "$own"
    IFS=$nl
    # shellcheck disable=SC2086 # a list of lines, split on purpose
    set -- $own "$@"
    unset IFS
    try_program "$data" "$wal" "$copies" "$seconds" "$lines" '' "$dir" '' ./etcd "$@"
    finish ok
}
