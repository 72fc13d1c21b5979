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
    open_program "$binary" || refuse failed "cannot open $binary${link_error:+: $link_error}"
    ran_as=$(id -un)
    [ -z "$program_account" ] || ran_as=$(id -un -- "$program_account" 2>/dev/null) || ran_as=$program_account
    runs_as_member=no
    if can_run_as_member; then
        find_group
        # The member's own account runs the binary by its path, as at a start.
        runs_as_member=yes ran_as=$user program=$binary program_account=''
    fi
    set -- "$program" --version "$@" --version
    # env would treat a path that contains "=" as a variable assignment.
    # shellcheck disable=SC2016 # the inner shell expands these
    case $program in *=*) set -- sh -c 'exec "$0" "$@"' "$@" ;; esac
    [ -z "$arch" ] || set -- "ETCD_UNSUPPORTED_ARCH=$arch" "$@"
    set -- env -i "PATH=$PATH" "$@"
    if [ "$runs_as_member" = yes ] && command -v runuser >/dev/null 2>&1; then
        set -- runuser -u "$user" ${group:+-G "$group"} -- "$@"
    elif [ "$runs_as_member" = yes ]; then
        set -- setpriv --reuid "$user" --regid "${group:-$(id -g -- "$user")}" --init-groups -- "$@"
    fi
    emit ran-as "$ran_as"
    cd / || refuse failed 'cannot enter /'
    ! command -v timeout >/dev/null 2>&1 || set -- timeout 20 "$@"
    output=$(as_account "$program_account" "$@" 2>&1 </dev/null)
    emit code "$?"
    printf '%s\n' "$output" | head -n 40 | emit_lines said
    finish ok
}

can_run_as_member() {
    [ "$(id -u)" = 0 ] && member_account=$(id -u -- "${user:-root}" 2>/dev/null) && [ "$member_account" != 0 ] || return 1
    command -v runuser >/dev/null 2>&1 || command -v setpriv >/dev/null 2>&1
}

# If only the group may execute the binary, the member gets that group from its unit, so this sets $group to it. An account that
# can replace the binary must not choose a group that way.
find_group() {
    group=
    [ "$program_account" != "$member_account" ] || return 0
    case $(stat -L -c %A -- "$program") in *x) ;; *) group=$(stat -L -c %G -- "$program") ;; esac
    [ "$group" != UNKNOWN ] || group=
}
