# Reports what the member's containers have logged since a time. Without one, reports only the current time. Further arguments: SINCE
# MAX-LINES.
main() {
    # Docker's own format, which sorts as text. Not every date supports fractions of a second.
    until=$(date -u +%Y-%m-%dT%H:%M:%S.%NZ | sed 's/\.[^0-9]*Z$/.000000000Z/')
    emit cursor "$until"
    [ -n "$1" ] || finish ok
    find_container
    {
        find "${saved_log%/*}" -maxdepth 1 -name "${saved_log##*/}.*" ! -name "*.$container" -exec cat -- {} + 2>/dev/null | sort
        [ -z "$container" ] || "$engine" logs --timestamps --since "$1" -- "$container" 2>&1
    } | awk -v since="$1" -v until="$until" -v max="$2" -v nonce="$nonce" "$log_lines"'
        $1 > since && $1 <= until { add(substr($0, length($1) + 2)) }
        END { show(nonce " log ") }'
    finish ok
}
