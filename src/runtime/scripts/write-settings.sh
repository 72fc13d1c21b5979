# Rewrites a file that sets a member's options. Arguments:
#
#   PATH           the file
#   BEFORE AFTER   its digests before and after. A file that matches neither was changed externally and is left alone
#   RELOAD         whether to reload systemd. `ours` marks a drop-in that quorate creates: it counts as empty if it
#                  is missing, and is removed if it would be empty
#   MODE           `ready` stages the new file next to the old one; `place` installs it with a single rename;
#                  `discard` removes the staged file
#   SAVED MARKER   if given, the old file is saved as SAVED, and MARKER is written to SAVED.json
#   RESERVE        if given, a copy of the new content, for use when the disk is full
#   HUNK...        a line number, the number of lines to remove, the number to insert, and the inserted lines
main() {
    requested=$1 before=$2 after=$3 reload=$4 mode=$5 saved=$6 marker=$7 reserve=$8
    shift 8
    was='' empty_digest=''
    if [ "$reload" = ours ]; then
        digest /dev/null
        empty_digest=$digest
        [ -e "$requested" ] || {
            was=/dev/null
            must "creating ${requested%/*}" make_dir "${requested%/*}"
        }
    fi
    # Edit the target of a link, not the link.
    must_resolve "$requested"
    path=$resolved_path
    [ -n "$was" ] || {
        [ -f "$path" ] || refuse missing "$requested does not exist or is not a file"
        # The new file gets its content and its owner from the same open file.
        pin 5 "$path" || refuse failed "cannot open $path"
        was=$pinned
    }
    staged_file=${path%/*}/.${path##*/}.quorate-new
    if [ "$mode" = discard ]; then
        remove_file "$staged_file"
        emit state already
        finish ok
    fi
    digest "$was"
    if [ "$digest" = "$after" ]; then
        remove_file "$staged_file" 2>/dev/null
        remove_drop_in_dir
        # An earlier attempt may have been interrupted between the rename and the reload.
        [ "$mode" = ready ] || reload_systemd
        emit state already
        finish ok
    fi
    [ "$digest" = "$before" ] || refuse digest "$requested has digest ${digest:-unreadable}"
    [ -z "$saved" ] || save_settings
    if [ "$after" = "$empty_digest" ]; then
        keep_for_timer "$path"
        must "removing $path" remove_file "$staged_file" "$path"
        remove_drop_in_dir
        reload_systemd
        emit state changed
        finish ok
    fi
    digest=
    [ ! -f "$staged_file" ] || digest "$staged_file"
    [ "$digest" = "$after" ] || write_staged_file "$@"
    if [ "$mode" = ready ]; then
        emit state ready
        finish ok
    fi
    keep_for_timer "$path"
    must "renaming $staged_file to $path" rename_path "$staged_file" "$path"
    reload_systemd
    emit state changed
    finish ok
}

# Removes the drop-in directory if quorate's drop-in was its only file.
remove_drop_in_dir() {
    [ "$reload" != ours ] || remove_empty_dir "${path%/*}" 2>/dev/null || return 0
}

reload_systemd() {
    [ "$reload" != no ] || return 0
    output=$(with_timeout 30 systemctl daemon-reload 2>&1) || refuse failed "systemctl daemon-reload: $output"
}

# Saves the old file with its owner and mode, then writes its marker file.
save_settings() {
    must "creating ${saved%/*}" make_dir "${saved%/*}"
    digest=
    [ ! -f "$saved" ] || digest "$saved"
    if [ "$digest" != "$before" ]; then
        part=$saved.part-$$
        output=$({ copy_old && place_file "$part" "$saved"; } 2>&1) || {
            remove_file "$part"
            refuse_failed "saving $path as $saved" "$output"
        }
    fi
    write_marker "$saved.json" "$marker"
}

copy_old() {
    if [ "$was" = /dev/null ]; then stage_file "$part" 600 true; else copy_file "$was" "$part"; fi
}

# Writes the new file. Copies the old file's owner, mode, ACL and SELinux label first, then writes the content.
write_staged_file() {
    access=$was
    [ "$was" != /dev/null ] || access=600
    output=$(stage_file "$staged_file" "$access" from_file "$was" edit "$@" 2>&1) && {
        digest "$staged_file"
        output="$staged_file has the unexpected digest ${digest:-unreadable}"
        [ "$digest" = "$after" ]
    } && output=$(flush "$staged_file" 2>&1) && return 0
    remove_file "$staged_file" 2>/dev/null
    if [ -n "$reserve" ] && [ -f "$reserve" ]; then
        digest "$reserve"
        if [ "$digest" = "$after" ] && make_hard_link "$reserve" "$staged_file" 2>/dev/null; then return 0; fi
    fi
    refuse_failed "writing $staged_file" "$output"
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
            skip=$2 inserted=$3
            shift 3
            while [ "$inserted" -gt 0 ]; do
                put "$1" || return 1
                shift
                inserted=$((inserted - 1))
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
