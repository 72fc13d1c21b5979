# Opens paths so that no other account can redirect them. Every script that reads, writes or runs a file on a host starts with this.
#
# A check of a path is outdated as soon as it is made, if another account can write to a directory on the way. So `pin` opens the
# path, asks the kernel what it has opened, and gives the caller a name under /proc/self/fd that always means that file.
#
# The helpers use the descriptors 4, 7 and 8, and leave 5 and 6 to their callers. They take a relative path or one under /proc as
# it is, so use those only for what is pinned already, or is inside a private directory. They report errors on standard error.

# No host assigns this user ID, so it owns nothing.
unused_account=65533

# Only root has rights to lend. A helper pod has those of the member's own container.
is_privileged() {
    # shellcheck disable=SC3067 # every supported shell has -O
    [ -O /etc/passwd ] && [ -z "${QUORATE_HELPER:-}" ]
}

# The login that has used sudo is as good as root.
is_trusted_account() { # UID
    [ "$1" = 0 ] || [ "$1" = "${SUDO_UID:-0}" ]
}

# Older Debian releases let the group staff, which has no members, write to /usr/local.
is_trusted_group() { # GID
    [ "$1" != 0 ] || return 0
    case $(getent group "$1" 2>/dev/null) in staff:*: | "${SUDO_USER:-root}":*:) return 0 ;; esac
    return 1
}

# Runs a command in / without the environment, as a user ID. With an empty one, it just runs the command.
as_account() ( # UID COMMAND...
    become "$@"
)

# The same in place of this shell, so that a background job keeps its process ID.
become() { # UID COMMAND...
    [ -n "$1" ] || { shift && exec "$@"; }
    find_account_switch "$1"
    shift
    unset IFS
    # shellcheck disable=SC2086 # options, split on purpose
    cd / && exec env -i "PATH=$PATH" $account_switch "$@" 3>&- 6>&- 7>&- 8>&- 9>&-
}

# Sets $account_switch to the words that make the command after them run as a user ID, and in no group but its own.
find_account_switch() { # UID
    own_group=$(id -g -- "$1" 2>/dev/null) || own_group=$unused_account
    [ "$own_group" != 0 ] || own_group=$unused_account
    # BusyBox has a setpriv without these options.
    case $(env setpriv --help 2>&1) in
        *--reuid*) account_switch="setpriv --reuid=$1 --regid=$own_group --clear-groups --" ;;
        *) account_switch="chroot --userspec=$1:$own_group --groups=$own_group /" ;;
    esac
}

# Succeeds if root alone can change a path, which has no links, and the directories above it. Otherwise prints the first other
# owner, or $unused_account if the path is open to a group or to everyone.
find_other_owner() { # PATH
    is_privileged || return 0
    set -- "${1%/}"
    while [ -n "$1" ]; do set -- "${1%/*}" "$@"; done
    shift
    # shellcheck disable=SC2012 # only ls shows an ACL, and the names are not read
    LC_ALL=C ls -ldn -- / "$@" 2>&1 | judge_listing
}

judge_listing() (
    is_shared=yes
    while IFS=' ' read -r mode _ uid gid _; do
        case $mode in
            [-d]?????????*) is_trusted_account "$uid" || { echo "$uid" && exit 1; } ;;
            *) is_shared=yes && break ;;
        esac
        is_shared=yes
        case $mode in
            # In a directory such as /tmp, an entry that root owns stays root's.
            d????????[tT]*) continue ;;
            ????????w* | ?????w????+) break ;;
            ?????w*) is_trusted_group "$gid" || break ;;
        esac
        is_shared=no
    done
    [ "$is_shared" = no ] || { echo "$unused_account" && exit 1; }
)

root_controls() { # PATH
    find_other_owner "$1" >/dev/null
}

# Sets $resolved_path to an absolute path without its links. The path need not exist. If a link must not be followed, this fails
# with the reason in $link_error, and with the link's owner in $link_owner.
resolve_links() { # PATH
    resolved_path='' unresolved_path=$1/ link_owner='' link_error=''
    while [ -n "$unresolved_path" ]; do
        case ${unresolved_path%%/*} in
            '' | .) ;;
            ..) resolved_path=${resolved_path%/*} ;;
            *) resolved_path=$resolved_path/${unresolved_path%%/*} ;;
        esac
        unresolved_path=${unresolved_path#*/}
        if [ -L "$resolved_path" ] && ! resolved_path=$(follow_link "$resolved_path"); then
            link_owner=${resolved_path%%:*} link_error=${resolved_path#*:}
            return 1
        fi
    done
    resolved_path=${resolved_path:-/}
}

# Prints where a link leads, or fails and prints OWNER:REASON. Root's links may lead anywhere, and those of another account only
# to what is that account's own.
follow_link() ( # LINK
    link_depth=$((${link_depth:-0} + 1))
    [ "$link_depth" -le 20 ] || { echo ":$1: Too many levels of symbolic links" && exit 1; }
    read_link "$1" || { echo ":$1 has changed while it was read" && exit 1; }
    case $target in /*) ;; *) target=${1%/*}/$target ;; esac
    if is_trusted_account "$owner"; then
        resolve_links "$target" || { printf '%s:%s' "$link_owner" "$link_error" && exit 1; }
    elif ! resolve_links "$target" || ! is_own_target "$owner" "$resolved_path"; then
        account=$(id -un -- "$owner" 2>/dev/null) || account=$owner
        printf '%s:%s' "$owner" "the link $1 belongs to the account $account, but its target $target does not, so root is not permitted to \
follow it. If the link is right, run \`chown -h root $1\`. Otherwise remove it"
        exit 1
    fi
    printf '%s' "${resolved_path%/}"
)

# Sets $target, and $owner to the account that has chosen it.
read_link() { # LINK
    owner=0
    if root_controls "${1%/*}/"; then
        target=$(readlink -- "$1")
        return
    fi
    pin_resolved 7 "${1%/*}/" 2>/dev/null || return
    set -- "$pinned/${1##*/}"
    before=$(stat -c '%u %i %z' -- "$1" 2>/dev/null) || return
    owner=${before%% *}
    # Another link could take the place of root's for a moment. After a tick of the clock, that would show in its change time.
    ! is_trusted_account "$owner" || sleep 0.02 2>/dev/null || sleep 1
    target=$(readlink -- "$1") && [ "$(stat -c '%u %i %z' -- "$1" 2>/dev/null)" = "$before" ]
}

is_own_target() { # UID PATH
    stat -c %u -- "$2" "${2%/*}/" 2>/dev/null | grep -qx -- "$1" && return 0
    # A data directory is missing between the two renames that replace it.
    [ ! -e "$2" ] && [ -f "$2.quorate-replacing" ]
}

# Sets $pinned to a name for an existing file or directory that no other account can redirect. It may keep the descriptor open, so
# call it in a subshell. The name may be a link, for which stat needs -L.
pin() { # DESCRIPTOR PATH
    pinned=$2
    needs_pin "$2" || return 0
    resolve_links "$2" || { printf '%s\n' "$link_error" >&2 && return 1; }
    pin_resolved "$1" "$resolved_path"
}

# Like pin, for a name in a directory. The name need not exist, and is not followed. Give $pinned only to a command that does not
# follow it either.
pin_entry() { # DESCRIPTOR PATH
    pinned=$2
    needs_pin "$2" || return 0
    set -- "$1" "${2%/}"
    pin "$1" "${2%/*}/" && pinned=${pinned%/}/${2##*/}
}

needs_pin() { # PATH
    case $1 in /proc/* | /dev/null) return 1 ;; /*) is_privileged ;; *) return 1 ;; esac
}

pin_resolved() { # DESCRIPTOR PATH
    set -- "$1" "${2%/}"
    pinned=${2:-/}
    # shellcheck disable=SC3067
    if [ -O "${2%/*}/" ] && root_controls "${2%/*}/" && [ ! -L "$2" ]; then return 0; fi
    # shellcheck disable=SC3065 # every supported shell has -k
    if [ -k "${2%/*}/" ] && root_controls "$pinned"; then return 0; fi
    # To open a device or a pipe could have an effect.
    if [ -e "$pinned" ] && [ ! -f "$pinned" ] && [ ! -d "$pinned" ]; then
        printf '%s is neither a file nor a directory\n' "$pinned" >&2
        return 1
    fi
    eval "command exec $1<\"\$pinned\"" && verify_descriptor "$1" "$pinned"
}

# Sets $pinned to the name of a descriptor, if the kernel confirms that it has opened PATH.
verify_descriptor() { # DESCRIPTOR PATH
    pinned=/proc/self/fd/$1
    [ "$(readlink "$pinned")" = "$2" ] && is_on_own_mount "$1" && return 0
    printf '%s was replaced while it was opened\n' "$2" >&2
    return 1
}

# Any account may have a mount namespace, in which it can give a file the path of another.
is_on_own_mount() { # DESCRIPTOR
    while IFS=': 	' read -r fdinfo_key fdinfo_value; do
        [ "$fdinfo_key" != mnt_id ] || grep -q "^$fdinfo_value " /proc/self/mountinfo || return 1
    done <"/proc/self/fdinfo/$1"
}

# Runs a command with a file as its standard input. Behind a link that root must not follow, the link's owner reads the file.
from_file() ( # FILE COMMAND...
    pinned=$1
    if ! needs_pin "$1"; then
        :
    elif resolve_links "$1"; then
        pin_resolved 7 "$resolved_path" || exit
    elif [ -n "$link_owner" ] && as_account "$link_owner" test -r "$1"; then
        as_account "$link_owner" cat -- "$1" | { shift && "$@"; }
        exit
    else
        printf '%s\n' "$link_error" >&2
        exit 1
    fi
    shift
    "$@" <"$pinned"
)
