# Chooses the account that runs a file. It needs paths.sh.

# Sets $program to the name by which to run a file, and $program_account to the user ID for as_account. That is empty if root alone
# controls the file. The file may stay open as descriptor 5, so that the account needs no access to its directory.
open_program() { # FILE
    program=$1 program_account=''
    needs_pin "$1" || return 0
    if ! resolve_links "$1"; then
        program_account=$link_owner
        [ -n "$link_owner" ]
        return
    fi
    # The store records beside a release that it came from an image.
    if [ -e "${resolved_path%/*}/etcd.image" ]; then
        open_unprivileged "$resolved_path"
    elif program_account=$(find_other_owner "$resolved_path"); then
        is_direct_link "$1" "$resolved_path" || program=$resolved_path
    else
        hold_program "$resolved_path" || return
        # The owner of a directory above may have put another account's file there, or the reverse.
        case $(stat -L -c '%A %u' -- "$program") in
            ????????w*) program_account=$unused_account ;;
            *' 0') ;;
            *) program_account=$(stat -L -c %u -- "$program") ;;
        esac
        [ "${program_account:-0}" != 0 ] || program_account=$unused_account
    fi
}

# Like open_program, for a program that gets no rights, whatever its owner. Outside its container, that is any program of an image.
open_unprivileged() { # FILE
    program=$1 program_account=''
    needs_pin "$1" || return 0
    program_account=$unused_account
    resolve_links "$1" && hold_program "$resolved_path"
}

# Like open_program, for a tool that root has staged and that gets the cluster's data. No other account may see that, even if it
# owns a directory above the tool.
open_staged_tool() { # FILE
    open_program "$1" || return
    [ -n "$program_account" ] || return 0
    # shellcheck disable=SC2012 # the name is not read
    open_unprivileged "$1" && LC_ALL=C ls -Lldn -- "$program" | judge_listing >/dev/null && return 0
    printf '%s can be changed by another account\n' "$1" >&2
    return 1
}

hold_program() { # FILE, without links
    [ -f "$1" ] && command exec 5<"$1" && verify_descriptor 5 "$1" && program=$pinned
}

# Some programs, such as snap, depend on the name of the link that they are called by.
is_direct_link() { # LINK TARGET
    [ -L "$1" ] && [ "$(readlink -- "$1")" = "$2" ] && root_controls "${1%/*}/"
}

# Runs the program that was opened, with no variables but the given ones. SECONDS is a timeout, or empty.
run_program() ( # SECONDS [NAME=VALUE]... -- ARGUMENT...
    seconds=$1 has_program=no
    shift
    for word in "$@"; do
        shift
        case $has_program:$word:$program in
            # env would take a path that contains "=" for a variable.
            no:--:*=*) set -- "$@" sh -c "exec \"\$0\" \"\$@\"" "$program" ;;
            no:--:*) set -- "$@" "$program" ;;
            *) set -- "$@" "$word" ;;
        esac
        [ "$word" != -- ] || has_program=yes
    done
    set -- env -i "PATH=$PATH" "$@"
    [ -z "$seconds" ] || ! command -v timeout >/dev/null 2>&1 || set -- timeout "$seconds" "$@"
    cd / && as_account "$program_account" "$@" </dev/null
)

# Gives a directory inside a private one to $program_account, which can reach it only as $lent_dir.
lend_dir() { # PATH
    lent_dir=/proc/self/fd/4
    chown -hR -- "$program_account" "$1" && command exec 4<"$1"
}

# Takes it back. The program may have left a process behind, so the result counts only if that can change nothing.
reclaim_dir() { # PATH
    chown -hR -- 0:0 "$1" || return
    odd_file=$(find "$1" \( ! -type d ! -type f -o ! -user 0 -o -perm -020 -o -perm -002 \) -print) || return
    [ -z "$odd_file" ] || { printf '%s is not a plain, private file\n' "${odd_file%%[[:cntrl:]]*}" >&2 && return 1; }
}
