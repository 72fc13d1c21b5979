# Prints where a member's data is, and parts of its database in base64. Arguments: DATA WAL SUFFIX BLOCK-SIZE [FIRST COUNT]...
main() {
    locate_data "$1" "$2" "$3"
    [ -d "$member_dir/snap" ] || finish ok
    emit member "$member_dir"
    emit wal "$log_dir"
    block_size=$4
    shift 4
    emit blocks "$(from_file "$member_dir/snap/db" print_blocks "$@" 2>/dev/null | base64 | tr -d '\n')"
    finish ok
}

# dd skips from the position at which the last one has left standard input. The ranges ascend.
print_blocks() { # [FIRST COUNT]...
    position=0
    while [ $# -gt 0 ]; do
        # check-scripts: it reads standard input
        dd bs="$block_size" skip="$(($1 - position))" count="$2" 2>/dev/null || return
        position=$(($1 + $2))
        shift 2
    done
}
