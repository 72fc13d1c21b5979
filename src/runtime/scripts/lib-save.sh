# shellcheck shell=sh
# Saves a binary for rollback.

# Saves SOURCE as STORE/VERSION/etcd. Arguments: SOURCE EXPECTED-DIGEST STORE VERSION.
#
# If another build of that version is already there, the name gets a digest suffix. Sets $saved to the path. The caller
# sets $known to the digest of SOURCE if it has just computed it, or to empty.
save_binary() {
    save_file "$@"
    record_digest "$2"
}

# Records the digest next to the binary, for a rollback that does not have the state directory.
record_digest() { # DIGEST
    recorded=$(from_file "$saved.sha256" cat 2>/dev/null)
    [ "${recorded%% *}" = "$1" ] || write_file "$saved.sha256" 600 print_line "$1  ${saved##*/}" 2>/dev/null
}

save_file() {
    [ -d "$3/$4" ] || {
        must "creating $3/$4" make_dir "$3/$4"
        set_access "$3" 755 2>/dev/null
    }
    saved=$3/$4/etcd
    if [ -f "$saved" ]; then
        is_saved "$2" && return 0
        saved=$saved.${2%"${2#????????}"}
        is_saved "$2" && return 0
    fi
    # A hard link is free, and the swap is a rename that does not affect it. A write to the file itself would be
    # detected, because the digest of a saved binary is checked before use.
    if [ "$known" = "$2" ] && may_link "$1" && [ ! -e "$saved" ] && make_hard_link "$1" "$saved" 2>/dev/null; then
        return 0
    fi
    # The name includes the pid, because members that share a host are prepared concurrently.
    part=$saved.part-$$
    remove_file "$part"
    { may_link "$1" && make_hard_link "$1" "$part" 2>/dev/null; } || {
        copy_to_part "$1"
        known=
    }
    if [ "$known" != "$2" ]; then
        digest "$part"
        [ "$digest" = "$2" ] || { remove_file "$part"; refuse digest "$1 has digest ${digest:-unreadable}"; }
    fi
    # Members whose binaries are hard links to one file are prepared concurrently. The file may then be in place
    # already, and mv fails or does nothing. By the time of the check, a third member may have installed another file
    # with the same content.
    output=$(rename_path "$part" "$saved" 2>&1) || is_same_inode "$part" "$saved" || is_saved "$2" || {
        remove_file "$part"
        refuse_failed "installing $saved" "$output"
    }
    remove_file "$part"
}

# Under SELinux, a relabeling of the store would also reach the member's name for the file. Another account's file stays out of the
# store, where that account could go on changing it.
may_link() { [ ! -L "$1" ] && ! has_selinux && resolve_links "$1" && root_controls "$resolved_path"; }

is_same_inode() {
    inode=$(stat -c %d:%i -- "$1" 2>/dev/null) && [ "$inode" = "$(stat -c %d:%i -- "$2" 2>/dev/null)" ]
}

is_saved() { # EXPECTED-DIGEST
    [ -f "$saved" ] || return 1
    digest "$saved"
    [ "$digest" = "$1" ]
}

# Copies from another file system. The store and the swap are then not committed together, so sync the copy first.
copy_to_part() { # SOURCE
    # The copy of another account's program must not pass for one of root's.
    access=755
    must_resolve "$1"
    root_controls "$resolved_path" || access=755=$unused_account
    must "copying $1 to $part" stage_file "$part" "$access" from_file "$1" cat
    must "syncing $part" flush "$part"
    label_like "$1" "$part" 2>/dev/null
}
