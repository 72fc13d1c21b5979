# Reports what the container has logged since a time. Without one, reports only the current time. Further arguments: SINCE MAX-LINES.
main() {
    until=$(timestamp)
    emit cursor "$until"
    [ -n "$1" ] || finish ok
    find_container || finish ok
    "$engine" logs --since "$1" --until "$until" -- "$container" 2>&1 |
        awk -v max="$2" -v nonce="$nonce" "$log_lines"' { add($0) } END { show(nonce " log ") }'
    finish ok
}
main "$@" </dev/null
