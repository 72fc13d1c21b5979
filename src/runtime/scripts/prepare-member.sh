# Prepares a member for the parts that it has lost, and creates its account. Arguments: UNIT ACCOUNT DATA PATH...
#
# ACCOUNT is empty if it exists. DATA and the PATHs may still belong to its predecessor.
main() {
    unit=$1 user=$2 data=$3
    shift 2
    # Once it is whole, a unit in a restart loop starts by itself. Without data, it might then create an empty cluster.
    if [ ! -d "$data/member" ] && [ "$(systemctl show --no-pager -p SubState -- "$unit" 2>/dev/null)" = SubState=auto-restart ]; then
        systemctl stop -- "$unit" >/dev/null 2>&1
    fi
    [ -n "$user" ] || finish ok
    find_former_numbers "$@"
    group=$(systemctl show --no-pager -p Group -- "$unit" 2>/dev/null)
    group=${group#Group=}
    case ${group:=$user} in
        *[!0-9]*) getent group "$group" >/dev/null || must "creating the group $group" groupadd --system ${gid:+--gid "$gid"} -- "$group" ;;
    esac
    make_user "$group" "$uid"
    finish ok
}

# Sets $uid and $gid to the owner of the first path that belongs to no account. With those numbers, the new account has all the files
# of the old one, including the rollback points.
find_former_numbers() { # PATH...
    for path in "$@"; do
        uid=$(stat -L -c %u -- "$path" 2>/dev/null) || continue
        ! getent passwd "$uid" >/dev/null || continue
        gid=$(stat -L -c %g -- "$path")
        ! getent group "$gid" >/dev/null || gid=
        return 0
    done
    uid='' gid=''
}
