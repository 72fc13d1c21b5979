# Reports the lines of a member's log file after an offset. Without an offset, reports only the current end of the file.
# Arguments: DIR OFFSET MAX-LINES.
main() {
    dir=$1 offset=$2 max=$3
    size=0
    [ ! -f "$dir/log" ] || size=$(from_file "$dir/log" wc -c)
    emit cursor "$((size))"
    [ -n "$offset" ] || finish ok
    # A file that shrank was truncated or replaced, so all of it is new.
    [ "$offset" -le "$size" ] || offset=0
    [ "$size" -gt "$offset" ] || finish ok
    from_file "$dir/log" tail -c "+$((offset + 1))" | head -c "$((size - offset))" | tail -c 67108864 |
        awk -v max="$max" -v nonce="$nonce" "$log_lines"' { add($0) } END { show(nonce " log ") }'
    finish ok
}
