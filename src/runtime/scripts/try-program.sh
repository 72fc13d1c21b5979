# Makes a trial start of a binary. Arguments: those of try_program. The account is created if it is missing, as for a new member.
main() {
    data=$1 user=$6
    [ "$3" = no ] || require_own_network
    [ -z "$user" ] || make_user
    try_program "$@"
    finish ok
}
