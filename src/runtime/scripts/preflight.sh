# Lets a binary parse arguments without starting: BINARY DIGEST USER ARCH ARG... It is run only if it has that digest, where one is
# given. With --version, etcd parses all its flags, prints
# its version and ends. --version stands first and last, so that no argument can swallow both. No ETCD_* of ours gets in.
# ARCH, where given, is passed as ETCD_UNSUPPORTED_ARCH.
main() {
    binary=$1 wanted=$2 user=$3 arch=$4
    shift 4
    if [ ! -f "$binary" ]; then
        # A second build of one version is kept beside the first, under its digest.
        first=${binary%.????????}
        [ "$first" = "$binary" ] || [ ! -f "$first" ] ||
            refuse digest "$first is not the binary that was kept, nor is that beside it ($binary)"
        refuse missing "$binary is not there"
    fi
    if [ -n "$wanted" ]; then
        digest "$binary"
        [ "$digest" = "$wanted" ] || refuse digest "$binary has sha256 ${digest:-that cannot be read}; it had $wanted"
    fi
    if [ ! -x "$binary" ]; then
        mount=$(df -P -- "$binary" | awk 'NR == 2 { print $6 }')
        options=$(MOUNT=$mount awk '$2 == ENVIRON["MOUNT"] { seen = $4 } END { print seen }' /proc/mounts)
        refuse not-executable "$binary has mode $(stat -c %a -- "$binary"), its file system $mount is mounted $options"
    fi
    set -- "$binary" --version "$@" --version
    # env would take a path with "=" in it for a variable.
    # shellcheck disable=SC2016 # that shell fills these in
    case $binary in *=*) set -- sh -c 'exec "$0" "$@"' "$@" ;; esac
    [ -z "$arch" ] || set -- "ETCD_UNSUPPORTED_ARCH=$arch" "$@"
    set -- env -i "PATH=$PATH" "$@"
    ran_as=$(id -un)
    if [ -n "$user" ] && [ "$user" != "$ran_as" ] && [ "$(id -u)" = 0 ] && id -u -- "$user" >/dev/null 2>&1; then
        # What only its group may run, the member runs by a group that its unit gives it.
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
    tell ran-as "$ran_as"
    cd / || refuse failed 'cannot enter /'
    said=$(bounded 20 "$@" 2>&1 </dev/null)
    tell code "$?"
    printf '%s\n' "$said" | head -n 40 | tell_lines said
    done_with ok
}
main "$@" </dev/null
