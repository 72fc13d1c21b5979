# Reports what a static pod has logged since CURSOR, which lists each log file with its size. Without a cursor, reports only the
# current one. Arguments: MANIFEST DATA CURSOR MAX-LINES.
main() {
    open_pod "$1" "$2"
    before=$3 max=$4 cursor=logs parts=
    for file in $(pod_logs | tail -n 12); do
        facts=$(stat -L -c '%i %s' -- "$file" 2>/dev/null) || continue
        size=${facts#* } key=${file##*_}:${facts% *}
        cursor="$cursor,$key=$size"
        offset=0
        case $before in *",$key="*) offset=${before#*",$key="} offset=${offset%%,*} ;; esac
        [ "$offset" -le "$size" ] || offset=0
        parts="$parts $offset:$size:$file"
    done
    emit cursor "$cursor"
    [ -n "$before" ] || finish ok
    for part in $parts; do
        offset=${part%%:*} part=${part#*:}
        from_file "${part#*:}" tail -c "+$((offset + 1))" 2>/dev/null | head -c "$((${part%%:*} - offset))"
    done | cut -d ' ' -f 4- | awk -v max="$max" -v nonce="$nonce" "$log_lines"' { add($0) } END { show(nonce " log ") }'
    finish ok
}
