# Restores the old binary. Arguments: PATH SAVED LINK OLD NEW, where LINK is the former target if PATH was a symbolic
# link, and otherwise empty.
#
# The member is down, so this must work even if PATH is missing or the disk is full. It refuses only a file at PATH that
# matches neither OLD nor NEW, because that file was changed externally.
main() {
    path=$1 saved=$2 link=$3 old=$4 new=$5
    staged_file=${path%/*}/.${path##*/}.quorate-new
    # The staged binary is no longer needed, so free its disk space.
    remove_file "$staged_file" 2>/dev/null
    [ ! -d "$path" ] || refuse failed "$path is a directory"
    if [ -e "$path" ]; then
        digest "$path"
        if [ "$digest" = "$old" ]; then
            emit state already
            finish ok
        fi
        [ "$digest" = "$new" ] || refuse digest "$path has digest ${digest:-unreadable}"
    fi
    digest "$saved"
    [ "$digest" = "$old" ] || refuse digest "the saved binary $saved has digest ${digest:-unreadable}"
    if [ -L "$path" ] || { [ -n "$link" ] && [ ! -e "$path" ]; }; then
        restore_link
    else
        link_saved || copy_saved || link_saved_anyway
    fi
    keep_for_timer "$path"
    output=$(rename_path "$staged_file" "$path" 2>&1) || {
        remove_file "$staged_file"
        refuse_failed "renaming $staged_file to $path" "$output"
    }
    emit state swapped
    finish ok
}

# Links to the former target if it is still the old binary, and otherwise to the saved binary.
restore_link() {
    to=$saved
    if [ -n "$link" ]; then
        case $link in
            /*) digest "$link" ;;
            *) digest "${path%/*}/$link" ;;
        esac
        [ "$digest" != "$old" ] || to=$link
    fi
    must "creating $staged_file" make_symlink "$to" "$staged_file"
    # The former target still has its own label, whereas a relabeling may have changed that of the current one.
    [ "$to" != "$saved" ] || label_link "$path" "$staged_file" >/dev/null 2>&1
}

# Hard-links the saved binary, which needs no disk space. Applies only if PATH is missing or has the same attributes.
link_saved() {
    if [ -e "$path" ]; then
        # A relabeling of the store would reach both names.
        ! has_selinux || return 1
        [ "$(file_attributes "$path")" = "$(file_attributes "$saved")" ] || return 1
    fi
    make_hard_link "$saved" "$staged_file" 2>/dev/null
}

# Prints the owner, group, mode and label.
file_attributes() {
    stat -c '%u:%g:%a:%C' -- "$1" 2>/dev/null || stat -c '%u:%g:%a' -- "$1"
}

# Copies the attributes of the current file, then the content of the saved binary.
copy_saved() {
    if [ -e "$path" ]; then
        output=$(stage_file "$staged_file" "$path" from_file "$saved" cat 2>&1)
    else
        output=$(copy_file "$saved" "$staged_file" 2>&1)
    fi && {
        digest "$staged_file"
        output="$staged_file has the unexpected digest ${digest:-unreadable}"
        [ "$digest" = "$old" ]
    } && output=$(flush "$staged_file" 2>&1) && return 0
    remove_file "$staged_file"
    return 1
}

# The last resort: hard-links the saved binary if it is world-executable. A different file owner is better than a member
# that stays down.
link_saved_anyway() {
    case $(stat -c %a -- "$saved") in
        *[57]) make_hard_link "$saved" "$staged_file" 2>/dev/null && return 0 ;;
    esac
    refuse_failed "restoring $saved to $path" "$output"
}
