# Restores the old binary. Arguments: PATH SAVED LINK OLD NEW, where LINK is the former target if PATH was a symbolic
# link, and otherwise empty.
#
# The member is down, so this must work even if PATH is missing or the disk is full. It refuses only a file at PATH that
# matches neither OLD nor NEW, because that file was changed externally.
main() {
    path=$1 kept=$2 link=$3 old=$4 new=$5
    fresh=${path%/*}/.${path##*/}.quorate-new
    # The staged binary is no longer needed, so free its disk space.
    rm -f -- "$fresh" 2>/dev/null
    [ ! -d "$path" ] || refuse failed "$path is a directory"
    if [ -e "$path" ]; then
        digest "$path"
        if [ "$digest" = "$old" ]; then
            tell state already
            done_with ok
        fi
        [ "$digest" = "$new" ] || refuse digest "$path has digest ${digest:-unreadable}"
    fi
    digest "$kept"
    [ "$digest" = "$old" ] || refuse digest "the saved binary $kept has digest ${digest:-unreadable}"
    if [ -L "$path" ] || { [ -n "$link" ] && [ ! -e "$path" ]; }; then
        lead_back
    else
        same_file || copy_of_kept || any_file
    fi
    said=$(mv -f -- "$fresh" "$path" 2>&1) || {
        rm -f -- "$fresh"
        refuse_failed "renaming $fresh to $path" "$said"
    }
    tell state swapped
    done_with ok
}

# Links to the former target if it is still the old binary, and otherwise to the saved binary.
lead_back() {
    to=$kept
    if [ -n "$link" ]; then
        case $link in
            /*) digest "$link" ;;
            *) digest "${path%/*}/$link" ;;
        esac
        [ "$digest" != "$old" ] || to=$link
    fi
    said=$(ln -s -- "$to" "$fresh" 2>&1) || refuse_failed "creating $fresh" "$said"
}

# Hard-links the saved binary, which needs no disk space. Applies only if PATH is missing or has the same attributes.
same_file() {
    if [ -e "$path" ]; then
        [ "$(belongings "$path")" = "$(belongings "$kept")" ] || return 1
    fi
    ln -- "$kept" "$fresh" 2>/dev/null
}

# Prints the owner, group, mode and label.
belongings() {
    stat -c '%u:%g:%a:%C' -- "$1" 2>/dev/null || stat -c '%u:%g:%a' -- "$1"
}

# Copies the attributes of the current file, then the content of the saved binary.
copy_of_kept() {
    if [ -e "$path" ]; then
        # Not every cp supports --attributes-only.
        said=$({
            { cp -a --attributes-only -- "$path" "$fresh" 2>/dev/null || cp -a -- "$path" "$fresh"; } &&
                cat -- "$kept" >"$fresh"
        } 2>&1)
    else
        said=$(cp -p -- "$kept" "$fresh" 2>&1)
    fi && {
        digest "$fresh"
        said="$fresh has the unexpected digest ${digest:-unreadable}"
        [ "$digest" = "$old" ]
    } && {
        flush "$fresh"
        return 0
    }
    rm -f -- "$fresh"
    return 1
}

# The last resort: hard-links the saved binary if it is world-executable. A different file owner is better than a member
# that stays down.
any_file() {
    case $(stat -c %a -- "$kept") in
        *[57]) ln -- "$kept" "$fresh" 2>/dev/null && return 0 ;;
    esac
    refuse_failed "restoring $kept to $path" "$said"
}
main "$@" </dev/null
