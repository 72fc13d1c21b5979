# Creates the system account $user with the home directory $data, unless it exists.
make_user() { # [GROUP UID]
    id -u -- "$user" >/dev/null 2>&1 && return 0
    shell=/usr/sbin/nologin
    [ -x "$shell" ] || shell=/sbin/nologin
    # userdel keeps a group that has other members.
    own_group=${1:-$(getent group "$user" 2>/dev/null | cut -d : -f 1)} number=${2:-}
    if command -v useradd >/dev/null 2>&1; then
        if [ -n "$own_group" ]; then set -- --gid "$own_group"; else set -- --user-group; fi
        errors=$(useradd --system "$@" ${number:+--uid "$number"} --no-create-home --home-dir "$data" --shell "$shell" -- "$user" 2>&1)
    elif command -v adduser >/dev/null 2>&1; then
        errors=$(adduser -S -D -H ${number:+-u "$number"} -h "$data" -s "$shell" "$user" 2>&1)
    else
        refuse missing "cannot create the user $user: neither useradd nor adduser is installed"
    fi || refuse_failed "creating the user $user" "$errors"
    emit user made
}
