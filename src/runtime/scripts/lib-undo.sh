# Lets the restart timer undo what a script does to the files of a stopped member.

# Call this before PATH is replaced or removed. A hard link keeps the file as it is, and needs no disk space.
keep_for_timer() { # PATH
    [ -n "$timer" ] || return 0
    ! grep -qsxF -e "kept $1" -e "absent $1" -- "$timer/changed" || return 0
    # A timer that cannot undo every change must start nothing.
    record_change "$1" 2>/dev/null || remove_file "$timer/start"
}

record_change() { # PATH
    previous=${1%/*}/.${1##*/}.quorate-old
    [ -e "$timer/first-change" ] || stage_file "$timer/first-change" 600 true || return
    if [ ! -e "$1" ] && [ ! -L "$1" ]; then
        append_to_file "$timer/changed" print_line "absent $1"
        return
    fi
    remove_file "$previous" || return
    make_hard_link "$1" "$previous" || copy_path "$1" "$previous" || return
    append_to_file "$timer/changed" print_line "kept $1"
}
