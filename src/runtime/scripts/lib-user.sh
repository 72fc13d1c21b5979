# Creates the system account $user with the home directory $data, unless it exists.
make_user() {
    id -u -- "$user" >/dev/null 2>&1 && return 0
    shell=/usr/sbin/nologin
    [ -x "$shell" ] || shell=/sbin/nologin
    if command -v useradd >/dev/null 2>&1; then
        errors=$(useradd --system --user-group --no-create-home --home-dir "$data" --shell "$shell" -- "$user" 2>&1)
    elif command -v adduser >/dev/null 2>&1; then
        errors=$(adduser -S -D -H -h "$data" -s "$shell" "$user" 2>&1)
    else
        refuse missing "cannot create the user $user: neither useradd nor adduser is installed"
    fi || refuse_failed "creating the user $user" "$errors"
    emit user made
}
