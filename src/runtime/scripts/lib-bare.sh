# The files of a bare container. FILE.state has a line with the containers that FILE stands for, and one with a saved restart policy.

write_atomically() { # PATH TEXT
    output=$({ (umask 022 && mkdir -p -- "${1%/*}") && printf '%s' "$2" >"$1.$$" && flush "$1.$$" && mv -f -- "$1.$$" "$1"; } 2>&1) ||
        refuse_failed "writing $1" "$output"
}
