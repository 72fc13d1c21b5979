# Rewrites a file that sets a member's options. Arguments:
#
#   PATH           the file
#   BEFORE AFTER   its digests before and after. A file that matches neither was changed externally and is left alone
#   RELOAD         whether to reload systemd. `ours` marks a drop-in that quorate creates: it counts as empty if it
#                  is missing, and is removed if it would be empty
#   MODE           `ready` stages the new file next to the old one; `place` installs it with a single rename
#   SAVED MARKER   if given, the old file is saved as SAVED, and MARKER is written to SAVED.json
#   RESERVE        if given, a copy of the new content, for use when the disk is full
#   HUNK...        a line number, the number of lines to remove, the number to insert, and the inserted lines
main() {
    asked=$1 before=$2 after=$3 reload=$4 mode=$5 kept=$6 note=$7 reserve=$8
    shift 8
    was='' nothing=''
    if [ "$reload" = ours ]; then
        digest /dev/null
        nothing=$digest
        [ -e "$asked" ] || {
            was=/dev/null
            said=$(umask 022 && mkdir -p -- "${asked%/*}" 2>&1) || refuse_failed "creating ${asked%/*}" "$said"
        }
    fi
    # Edit the target of a link, not the link.
    path=$(readlink -f -- "$asked" 2>/dev/null) || path=
    [ -n "$was" ] || {
        [ -f "$path" ] || refuse missing "$asked does not exist or is not a file"
        was=$path
    }
    fresh=${path%/*}/.${path##*/}.quorate-new
    digest "$was"
    if [ "$digest" = "$after" ]; then
        rm -f -- "$fresh" 2>/dev/null
        forget_folder
        # An earlier attempt may have been interrupted between the rename and the reload.
        [ "$mode" = ready ] || tell_systemd
        tell state already
        done_with ok
    fi
    [ "$digest" = "$before" ] || refuse digest "$asked has digest ${digest:-unreadable}"
    [ -z "$kept" ] || keep_settings
    if [ "$after" = "$nothing" ]; then
        said=$(rm -f -- "$fresh" "$path" 2>&1) || refuse_failed "removing $path" "$said"
        forget_folder
        tell_systemd
        tell state changed
        done_with ok
    fi
    digest=
    [ ! -f "$fresh" ] || digest "$fresh"
    [ "$digest" = "$after" ] || make_fresh "$@"
    if [ "$mode" = ready ]; then
        tell state ready
        done_with ok
    fi
    said=$(mv -f -- "$fresh" "$path" 2>&1) || refuse_failed "renaming $fresh to $path" "$said"
    tell_systemd
    tell state changed
    done_with ok
}

# Removes the drop-in directory if quorate's drop-in was its only file.
forget_folder() {
    [ "$reload" != ours ] || rmdir -- "${path%/*}" 2>/dev/null || return 0
}

tell_systemd() {
    [ "$reload" != no ] || return 0
    said=$(bounded 30 systemctl daemon-reload 2>&1) || refuse failed "systemctl daemon-reload: $said"
}

# Saves the old file with its owner and mode, then writes its marker file.
keep_settings() {
    folder=${kept%/*}
    [ -d "$folder" ] || {
        said=$(umask 022 && mkdir -p -- "$folder" 2>&1) || refuse_failed "creating $folder" "$said"
    }
    digest=
    [ ! -f "$kept" ] || digest "$kept"
    if [ "$digest" != "$before" ]; then
        part=$kept.part-$$
        said=$({ copy_of_old && flush "$part" && mv -f -- "$part" "$kept"; } 2>&1) || {
            rm -f -- "$part"
            refuse_failed "saving $path as $kept" "$said"
        }
    fi
    part=$kept.json.part-$$
    said=$({ printf '%s\n' "$note" >"$part" && mv -f -- "$part" "$kept.json"; } 2>&1) || {
        rm -f -- "$part"
        refuse_failed "writing $kept.json" "$said"
    }
}

copy_of_old() {
    if [ "$was" = "$path" ]; then cp -p -- "$path" "$part"; else : >"$part"; fi
}

# Writes the new file. Copies the old file's owner, mode, ACL and SELinux label first, then writes the content.
make_fresh() {
    rm -f -- "$fresh" 2>/dev/null
    said=$({
        { [ "$was" != "$path" ] || cp -a --attributes-only -- "$path" "$fresh" 2>/dev/null || cp -a -- "$path" "$fresh"; } &&
            edit "$@" <"$was" >"$fresh"
    } 2>&1) && {
        digest "$fresh"
        said="$fresh has the unexpected digest ${digest:-unreadable}"
        [ "$digest" = "$after" ]
    } && {
        flush "$fresh"
        return 0
    }
    rm -f -- "$fresh" 2>/dev/null
    if [ -n "$reserve" ] && [ -f "$reserve" ]; then
        digest "$reserve"
        if [ "$digest" = "$after" ] && ln -- "$reserve" "$fresh" 2>/dev/null; then return 0; fi
    fi
    refuse_failed "writing $fresh" "$said"
}

# Applies the hunks to standard input. The text after the last line break counts as a line, so a file without a final
# line break stays that way.
edit() { # HUNK...
    at=0 skip=0 sep='' last=no
    while [ "$last" = no ]; do
        line=
        IFS= read -r line || last=yes
        at=$((at + 1))
        if [ $# -gt 0 ] && [ "$1" = "$at" ]; then
            skip=$2 come=$3
            shift 3
            while [ "$come" -gt 0 ]; do
                put "$1" || return 1
                shift
                come=$((come - 1))
            done
        fi
        if [ "$skip" -gt 0 ]; then
            skip=$((skip - 1))
        else
            put "$line" || return 1
        fi
    done
    # Append a hunk that comes after the last line.
    if [ $# -gt 3 ]; then
        shift 3
        for line in "$@"; do put "$line" || return 1; done
    fi
}

put() {
    printf '%s%s' "$sep" "$1" || return 1
    sep=$nl
}
main "$@" </dev/null
