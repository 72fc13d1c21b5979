# Writes, copies, renames and removes files. Scripts change files only through these functions, which `tests/tools/check-scripts`
# enforces. They need paths.sh. None follows a link at the name that it creates, replaces or removes.

# Syncs one file or directory to disk, with its owner and mode. It fails if the disk reports an error.
#
# `sync FILE` syncs every file system in uutils and in RHEL 7, and `sync -d` leaves out the metadata. But each dd can fsync its output,
# which is open only for reading here. Where that does not work, as without permission to read, everything is synced.
flush() {
    [ -f "$1" ] || [ -d "$1" ] || return 0
    flush_error=$({ LC_ALL=C dd if=/dev/null conv=notrunc,fsync 1<"$1"; } 2>&1) && return 0
    case $flush_error in
        *'Input/output error'* | *'I/O error'* | *'No space left'* | *'uota exceeded'*) ;;
        *) sync && return 0 ;;
    esac
    printf '%s: %s\n' "$1" "$flush_error" >&2
    return 1
}

flush_tree() ( # DIR
    set +f
    for entry in "$1"/* "$1"/.[!.]* "$1"/..?*; do
        [ ! -L "$entry" ] || continue
        if [ -d "$entry" ]; then flush_tree "$entry"; else flush "$entry"; fi || exit
    done
    flush "$1"
)

# Both paths must be on one file system.
rename_path() ( # FROM TO
    pin_entry 7 "$1" || exit
    from=$pinned
    if [ "${1%/*}" = "${2%/*}" ]; then pinned=${from%/*}/${2##*/}; else pin_entry 8 "$2" || exit; fi
    mv -fT -- "$from" "$pinned"
)

remove_file() { # PATH...
    remove_each -f "$@"
}

remove_tree() { # PATH...
    remove_each -rf "$@"
}

remove_each() ( # OPTION PATH...
    option=$1 status=0
    shift
    for path in "$@"; do
        # For another account, a file may only seem to be missing.
        [ -e "$path" ] || [ -L "$path" ] || ! is_privileged || continue
        { pin_entry 7 "$path" && rm "$option" -- "$pinned"; } || status=1
    done
    exit "$status"
)

remove_empty_dir() ( # PATH
    pin_entry 7 "$1" && rmdir -- "$pinned"
)

make_hard_link() ( # FILE PATH
    pin_entry 7 "$1" || exit
    file=$pinned
    pin_entry 8 "$2" && ln -T -- "$file" "$pinned"
)

make_symlink() ( # TARGET PATH
    pin_entry 7 "$2" && ln -sT -- "$1" "$pinned"
)

# Creates a directory unless it exists, with ACCESS as for set_access. Missing parents are open to everyone.
make_dir() ( # PATH [ACCESS]
    path=${1%/}
    [ ! -d "$path/" ] || exit 0
    case $path in ?*/*) make_dir "${path%/*}" || exit ;; esac
    pin_entry 7 "$path" || exit
    if [ $# = 1 ]; then umask 022; else umask 077; fi
    # Members that share a host are prepared concurrently.
    error=$(mkdir -- "$pinned" 2>&1) || [ -d "$path" ] || { printf '%s\n' "$error" >&2 && exit 1; }
    [ $# = 1 ] || set_access "$path" "$2"
)

make_private_dir() ( # PATH
    pin_entry 7 "$1" && mkdir -m 700 -- "$pinned"
)

# Like pin, for a directory that no other account can enter. Ordinary commands are safe below $pinned.
pin_private_dir() { # DESCRIPTOR PATH
    pin "$1" "$2" || return
    # With its own name, it is in a directory that root controls.
    [ "$pinned" = "$2" ] || require_private "$pinned" "$2"
}

require_private() { # PINNED PATH
    case $(stat -L -c '%u %a' -- "$1") in '0 700' | '0 '?700) return 0 ;; esac
    printf '%s is no longer a private directory of root\n' "$2" >&2
    return 1
}

# Changes to a directory. Relative paths then stay in it, whatever happens to its name.
enter_dir() { # PATH
    pin 7 "$1" && cd -P -- "$pinned" || return
    # shellcheck disable=SC3013 # every supported shell has -ef
    case $pinned in /proc/self/fd/7) [ . -ef "$pinned" ] && exec 7<&- ;; esac
}

# Creates a private directory, and changes to it.
enter_new_dir() { # PATH
    make_private_dir "$1" && enter_dir "$1" || return
    [ "$pinned" != "$1" ] || return 0
    require_private . "$1" || return
    [ -z "$(ls -A)" ] || { printf '%s was replaced while it was opened\n' "$1" >&2 && return 1; }
}

# ACCESS is a mode, MODE=OWNER with an owner as chown takes it, or the path of a model whose owner, mode, ACL and label are copied.
set_access() ( # PATH ACCESS
    pin 8 "$1" || exit
    file=$pinned
    case $2 in
        /* | .*) pin 7 "$2" && copy_access "$pinned" "$file" ;;
        *=*) chown -- "${2#*=}" "$file" && chmod -- "${2%%=*}" "$file" ;;
        *) chmod -- "$2" "$file" ;;
    esac
)

# Both are pinned. A file also gets the model's times and extended attributes.
copy_access() { # MODEL PATH
    if [ -f "$1" ]; then
        cp -L --attributes-only --preserve=all -- "$1" "$2" 2>/dev/null && return 0
        touch -r "$1" -- "$2"
    fi
    model_access=$(stat -L -c '%a=%u:%g' -- "$1") || return
    # Only root can give a file away. In a pod, fsGroup opens a directory of root's to the member.
    chown -- "${model_access#*=}" "$2" || ! is_privileged || return
    chmod -- "${model_access%=*}" "$2" || return
    if command -v setfacl >/dev/null 2>&1; then
        case $(ls -Lld -- "$1") in ??????????+*) getfacl -pn -- "$1" | setfacl --set-file=- -- "$2" || return ;; esac
    fi
    # A file system that is mounted with one context for all files refuses this.
    [ ! -e /sys/fs/selinux/enforce ] || chcon --reference="$1" -- "$2" 2>/dev/null
    return 0
}

# Creates an empty private file in the place of any other. It is open for writing as descriptor 8, and $pinned is its name.
open_new_file() { # PATH
    remove_file "$1" || return
    new_file=$1
    if needs_pin "$1"; then
        resolve_links "${1%/*}/" || { printf '%s\n' "$link_error" >&2 && return 1; }
        new_file=${resolved_path%/}/${1##*/}
    fi
    pin_entry 7 "$new_file" || return
    umask 077
    set -C
    command exec 8>"$pinned" || return
    set +C
    ! needs_pin "$1" || verify_descriptor 8 "$new_file"
}

# Writes the output of a command to a new file. Nothing is left after a failure.
stage_file() { # PATH ACCESS COMMAND...
    fill_new_file "$@" && return 0
    remove_file "$1" 2>/dev/null
    return 1
}

fill_new_file() ( # PATH ACCESS COMMAND...
    open_new_file "$1" || exit
    [ "$2" = 600 ] || set_access "$pinned" "$2" || exit
    shift 2
    "$@" >&8 || exit
    # The model's time has come with its attributes, and stays if there is no output.
    [ -s /proc/self/fd/8 ] || touch /proc/self/fd/8
)

# Like stage_file, but the file is synced and then replaces PATH with one rename, so that PATH is always complete.
write_file() ( # PATH ACCESS COMMAND...
    destination=$1 unfinished=$1.part-$$
    shift
    stage_file "$unfinished" "$@" && place_file "$unfinished" "$destination"
)

# Syncs a staged file and renames it, or else removes it.
place_file() { # STAGED PATH
    flush "$1" && rename_path "$1" "$2" && return 0
    remove_file "$1" 2>/dev/null
    return 1
}

# Adds the output of a command to a file, which is created if it is missing.
append_to_file() ( # PATH COMMAND...
    if [ -e "$1" ]; then pin 8 "$1"; else open_new_file "$1"; fi || exit
    shift
    "$@" >>"$pinned"
)

# Copies a file with its owner, mode, ACL, label and times.
copy_file() ( # FROM TO
    pin 4 "$1" || exit
    from=$pinned
    open_new_file "$2" || exit
    cp -L --preserve=all --reflink=auto -- "$from" "$pinned" 2>/dev/null && exit
    cat -- "$from" >"$pinned" && copy_access "$from" "$pinned"
)

# Copies a file, a link or a tree, like `cp -aT`. A directory that exists keeps its other entries.
copy_path() ( # FROM TO
    if [ -L "$1" ]; then
        remove_file "$2" && pin_entry 4 "$1" && from=$pinned && pin_entry 8 "$2" && cp -PpT -- "$from" "$pinned"
    elif [ -f "$1" ]; then
        copy_file "$1" "$2"
    elif [ -d "$1" ] && [ -d "$2" ]; then
        set +f
        for entry in "$1"/* "$1"/.[!.]* "$1"/..?*; do copy_path "$entry" "$2/${entry##*/}" || exit; done
        set_access "$2" "$1"
    elif [ -d "$1" ]; then
        copy_tree "$1" "$2"
    fi
)

# Copies a tree to a new directory. `cp -a` would follow a directory that is turned into a link meanwhile, so this copies one
# directory at a time, and keeps its copy private until that is complete.
#
# COPIER gets the names of the files and links in each directory, and runs in the copy. $tree is the original, and $pinned_tree its
# pinned name.
copy_tree() ( # FROM TO [COPIER]
    tree=$1 copier=${3:-copy_entries}
    pin 4 "$tree" || exit
    pinned_tree=$pinned
    [ -r "$pinned_tree" ] || { printf '%s: Permission denied\n' "$tree" >&2 && exit 1; }
    enter_new_dir "$2" || exit
    set -- && set +f
    for entry in "$pinned_tree"/* "$pinned_tree"/.[!.]* "$pinned_tree"/..?*; do
        if [ -L "$entry" ] || [ -f "$entry" ]; then
            set -- "$@" "${entry##*/}"
        elif [ -d "$entry" ]; then
            copy_tree "$tree/${entry##*/}" "./${entry##*/}" "$copier" || exit
        fi
    done
    set -f
    [ $# = 0 ] || "$copier" "$@" || exit
    touch -r "$pinned_tree" . && copy_access "$pinned_tree" .
)

# The usual COPIER. It makes reflinks if it can, and otherwise sparse files, because etcd's 64 MB WAL files are mostly unwritten.
copy_entries() { # NAME...
    for entry in "$@"; do
        shift
        set -- "$@" "$pinned_tree/$entry"
    done
    cp -P --preserve=all --reflink=auto --sparse=always -- "$@" . 2>/dev/null || cp -Pp -- "$@" .
}

# A COPIER for a disk on which a full copy does not fit.
copy_by_reflink() { # NAME...
    for entry in "$@"; do cp -P --preserve=all --reflink=always -- "$pinned_tree/$entry" . || return; done
}
