# shellcheck shell=sh
# Saves a binary for rollback.

# Saves SOURCE as STORE/VERSION/etcd. Arguments: SOURCE EXPECTED-DIGEST STORE VERSION.
#
# If another build of that version is already there, the name gets a digest suffix. Sets $kept to the path, and $copied
# to whether a copy was needed. The caller sets $known to the digest of SOURCE if it has just computed it, or to empty.
keep() {
    keep_file "$@"
    note_digest "$2"
}

# Records the digest next to the binary, for a rollback that does not have the state directory.
note_digest() { # DIGEST
    noted=
    { read -r noted _ <"$kept.sha256"; } 2>/dev/null
    [ "$noted" = "$1" ] || { printf '%s  %s\n' "$1" "${kept##*/}" >"$kept.sha256"; } 2>/dev/null
}

keep_file() {
    [ -d "$3/$4" ] || {
        said=$(umask 022 && mkdir -p -- "$3/$4" 2>&1) || refuse_failed "creating $3/$4" "$said"
        chmod 0755 -- "$3" "$3/$4" 2>/dev/null
    }
    kept=$3/$4/etcd
    copied=no
    if [ -f "$kept" ]; then
        is_kept "$2" && return 0
        kept=$kept.${2%"${2#????????}"}
        is_kept "$2" && return 0
    fi
    # A hard link is free, and the swap is a rename that does not affect it. A write to the file itself would be
    # detected, because the digest of a saved binary is checked before use.
    if [ "$known" = "$2" ] && [ ! -L "$1" ] && [ ! -e "$kept" ] && ln -- "$1" "$kept" 2>/dev/null; then
        copied=yes
        return 0
    fi
    # The name includes the pid, because members that share a host are prepared concurrently.
    part=$kept.part-$$
    [ ! -e "$part" ] || rm -f -- "$part"
    { [ ! -L "$1" ] && ln -- "$1" "$part" 2>/dev/null; } || {
        copy_to_part "$1"
        known=
    }
    if [ "$known" != "$2" ]; then
        digest "$part"
        [ "$digest" = "$2" ] || { rm -f -- "$part"; refuse digest "$1 has digest ${digest:-unreadable}"; }
    fi
    # Members whose binaries are hard links to one file are prepared concurrently. The file may then be in place
    # already, and mv fails or does nothing. By the time of the check, a third member may have installed another file
    # with the same content.
    said=$(mv -f -- "$part" "$kept" 2>&1) || is_one_file "$part" "$kept" || is_kept "$2" || {
        rm -f -- "$part"
        refuse_failed "installing $kept" "$said"
    }
    [ ! -e "$part" ] || rm -f -- "$part"
    copied=yes
}

is_one_file() {
    inode=$(stat -c %d:%i -- "$1" 2>/dev/null) && [ "$inode" = "$(stat -c %d:%i -- "$2" 2>/dev/null)" ]
}

is_kept() { # EXPECTED-DIGEST
    [ -f "$kept" ] || return 1
    digest "$kept"
    [ "$digest" = "$1" ]
}

# Copies from another file system. The store and the swap are then not committed together, so sync the copy first.
copy_to_part() { # SOURCE
    said=$({ cp -- "$1" "$part" && chmod 0755 -- "$part" && flush "$part"; } 2>&1) || {
        rm -f -- "$part"
        refuse_failed "copying $1 to $part" "$said"
    }
}
