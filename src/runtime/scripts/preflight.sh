# Has a binary parse its arguments without starting. Arguments: BINARY DIGEST USER ARCH ARG...
#
# With --version, etcd parses all its flags, prints its version and exits. --version is passed both first and last, so
# that no argument can consume both. No ETCD_* variable is inherited. If DIGEST is given, the binary runs only if it
# matches. If ARCH is given, it is passed as ETCD_UNSUPPORTED_ARCH.
main() {
    binary=$1 wanted=$2 user=$3 arch=$4
    shift 4
    if [ ! -f "$binary" ]; then
        # A second build of the same version is saved next to the first, with a digest suffix.
        first=${binary%.????????}
        [ "$first" = "$binary" ] || [ ! -f "$first" ] ||
            refuse digest "$first is not the saved binary, and $binary does not exist"
        refuse missing "$binary does not exist"
    fi
    if [ -n "$wanted" ]; then
        digest "$binary"
        [ "$digest" = "$wanted" ] || refuse digest "$binary has sha256 ${digest:-(unreadable)}, expected $wanted"
    fi
    if [ ! -x "$binary" ]; then
        mount=$(df -P -- "$binary" | awk 'NR == 2 { print $6 }')
        options=$(MOUNT=$mount awk '$2 == ENVIRON["MOUNT"] { seen = $4 } END { print seen }' /proc/mounts)
        refuse not-executable "$binary has mode $(stat -c %a -- "$binary"), and its file system $mount is mounted with $options"
    fi
    set -- "$binary" --version "$@" --version
    # env would treat a path that contains "=" as a variable assignment.
    # shellcheck disable=SC2016 # the inner shell expands these
    case $binary in *=*) set -- sh -c 'exec "$0" "$@"' "$@" ;; esac
    [ -z "$arch" ] || set -- "ETCD_UNSUPPORTED_ARCH=$arch" "$@"
    set -- env -i "PATH=$PATH" "$@"
    ran_as=$(id -un)
    if [ -n "$user" ] && [ "$user" != "$ran_as" ] && [ "$(id -u)" = 0 ] && id -u -- "$user" >/dev/null 2>&1; then
        # If only the group may execute the binary, the member gets that group from its unit, so add it here too.
        group=
        case $(stat -L -c %A -- "$binary") in *x) ;; *) group=$(stat -L -c %G -- "$binary") ;; esac
        [ "$group" != UNKNOWN ] || group=
        if command -v runuser >/dev/null 2>&1; then
            set -- runuser -u "$user" ${group:+-G "$group"} -- "$@"
            ran_as=$user
        elif command -v setpriv >/dev/null 2>&1; then
            set -- setpriv --reuid "$user" --regid "${group:-$(id -g -- "$user")}" --init-groups -- "$@"
            ran_as=$user
        fi
    fi
    emit ran-as "$ran_as"
    cd / || refuse failed 'cannot enter /'
    output=$(with_timeout 20 "$@" 2>&1 </dev/null)
    emit code "$?"
    printf '%s\n' "$output" | head -n 40 | emit_lines said
    finish ok
}
