# Reports the lines of a member's log file after an offset. Without an offset, reports only the current end of the file.
# Arguments: DIR OFFSET MAX-LINES.
main() {
    dir=$1 offset=$2 most=$3
    size=0
    [ ! -f "$dir/log" ] || size=$(wc -c <"$dir/log")
    tell cursor "$((size))"
    [ -n "$offset" ] || done_with ok
    # A file that shrank was truncated or replaced, so all of it is new.
    [ "$offset" -le "$size" ] || offset=0
    [ "$size" -gt "$offset" ] || done_with ok
    tail -c "+$((offset + 1))" "$dir/log" | head -c "$((size - offset))" | tail -c 67108864 |
        awk -v most="$most" -v nonce="$nonce" "$log_lines"' { add($0) } END { show(nonce " log ") }'
    done_with ok
}
main "$@" </dev/null
