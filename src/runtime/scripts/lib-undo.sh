# Lets the restart timer undo what a script does to the files of a stopped member.

# Call this before PATH is replaced or removed. A hard link keeps the file as it is, and needs no disk space.
keep_for_timer() { # PATH
    [ -n "$timer" ] || return 0
    ! grep -qsxF -e "kept $1" -e "absent $1" -- "$timer/changed" || return 0
    # A timer that cannot undo every change must start nothing.
    record_change "$1" 2>/dev/null || rm -f -- "$timer/start"
}

record_change() { # PATH
    previous=${1%/*}/.${1##*/}.quorate-old
    [ -e "$timer/first-change" ] || true >"$timer/first-change" || return
    if [ ! -e "$1" ] && [ ! -L "$1" ]; then
        printf 'absent %s\n' "$1" >>"$timer/changed"
        return
    fi
    ln -f -n -- "$1" "$previous" || { rm -f -- "$previous" && cp -a -- "$1" "$previous"; } || return
    printf 'kept %s\n' "$1" >>"$timer/changed"
}
