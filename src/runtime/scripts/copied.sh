# Reports the current size of copies in progress. Arguments: SUFFIX DIR...
#
# A copy has `part` in its name until it is complete. If DIR is a mount point, its `member` subdirectory is copied
# instead.
main() {
    suffix=$1
    shift
    copied=0
    for directory in "$@"; do
        resolve_links "$directory" || continue
        real=$resolved_path
        for copy in "$real.part.quorate-$suffix" "$real.quorate-$suffix" \
            "$real/member.part.quorate-$suffix" "$real/member.quorate-$suffix"; do
            [ -d "$copy" ] || continue
            # Files may appear and disappear during the count.
            size=$(du -sk -- "$copy" 2>/dev/null)
            size=${size%%[!0-9]*}
            copied=$((copied + ${size:-0}))
        done
    done
    emit copied "$copied"
    finish ok
}
