# Moves a stopped member's files from PATH.quorate-SUFFIX back into place. Arguments: SUFFIX ID DATA WAL [FILE...].
#
# What is in their place is moved aside, under a name that find-retired.sh skips. The data goes last, so that an interrupted script is
# repeated.
main() {
    suffix=quorate-$1 id=$2.1 data=$3 wal=$4
    shift 4
    trap '' HUP INT PIPE TERM
    must_resolve "$data"
    real=$resolved_path
    refuse_if_busy "$real" "$wal"
    for file in "$@"; do
        move_back "$file.$suffix" "$file"
        case $file in *.service) move_back_drop_ins "$file" ;; esac
    done
    data_dir "$data"
    unit_of_wal "$wal"
    [ -z "$unit" ] || move_back "$unit.$suffix" "$unit"
    unit_of_data
    move_back "$unit.$suffix" "$unit"
    # The copy of a mount point is next to it.
    [ -z "$inner" ] || move_back "$real.$suffix$inner" "$unit"
    [ -e "$real.$suffix" ] || remove_file "$real.$suffix.json"
    [ -d "$real/member" ] || refuse missing "there is no data to move back to $data"
    case $suffix in
        quorate-replaced-*) [ ! -e "$real/member/quorate-put-in-place" ] || refuse missing "the previous data of $data is gone" ;;
    esac
    finish ok
}

move_back() { # FROM TO
    [ -e "$1" ] || return 0
    from=$1
    # A copy from another file system must be complete before it gets the name.
    if [ "$(stat -c %d -- "$1")" != "$(stat -c %d -- "${2%/*}/")" ]; then
        from=$2.quorate-in-$id
        remove_tree "$from"
        output=$(copy_path "$1" "$from" 2>&1) || {
            remove_tree "$from"
            refuse_failed "copying $1" "$output"
        }
    fi
    remove_empty_dir "$2" 2>/dev/null
    move_aside "$2"
    must "moving $from to $2" rename_path "$from" "$2"
    flush "${2%/*}/"
}

move_back_drop_ins() { # UNIT-FILE
    set +f
    for moved in "$1".d/*.conf."$suffix"; do move_back "$moved" "${moved%."$suffix"}"; done
    set -f
    output=$(systemctl daemon-reload 2>&1) || refuse failed "systemctl daemon-reload: $output"
}
