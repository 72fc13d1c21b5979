# Makes a trial start of a binary. Arguments: those of try_program. The account is created if it is missing, as for a new member.
main() {
    data=$1 user=$6
    [ "$3" = no ] || require_own_network
    [ -z "$user" ] || make_user
    wal=$2 copies=$3 seconds=$4 lines=$5 home=$7 arch=$8 program=$9 program_account=''
    shift 9
    if [ "$program" = "$home/etcd" ]; then
        enter_home "$home"
        program=./etcd
    elif [ "$(id -u -- "${user:-root}")" = 0 ]; then
        open_program "$program" || refuse failed "cannot open $program${link_error:+: $link_error}"
    fi
    try_program "$data" "$wal" "$copies" "$seconds" "$lines" "$user" "$home" "$arch" "$program" "$@"
    finish ok
}
