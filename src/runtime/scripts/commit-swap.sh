# Installs the binary that `prepare-swap` staged. Arguments: PATH OLD-PRINT NEW-PRINT OLD NEW.
#
# A single rename ensures that PATH is always either the old or the new binary. This runs while the member is down, so a
# digest is recomputed only if the file's fingerprint has changed.
main() {
    path=$1 old_print=$2 new_print=$3 old=$4 new=$5
    fresh=${path%/*}/.${path##*/}.quorate-new
    [ ! -d "$path" ] || refuse failed "$path is a directory"
    [ -L "$path" ] || [ -e "$path" ] || refuse missing "$path does not exist"
    prints "$path" "$fresh"
    if [ "$first_print" != "$old_print" ]; then
        digest "$path"
        if [ "$digest" = "$new" ]; then
            rm -f -- "$fresh" 2>/dev/null
            tell state already
            done_with ok
        fi
        [ "$digest" = "$old" ] || refuse digest "$path has digest ${digest:-unreadable}"
    fi
    if [ "$second_print" != "$new_print" ]; then
        [ -e "$fresh" ] || refuse not-prepared "$fresh does not exist"
        digest "$fresh"
        [ "$digest" = "$new" ] || refuse digest "$fresh has digest ${digest:-unreadable}"
    fi
    # The directory is not synced. After a power loss the old binary may be back, and the next observation detects that.
    said=$(mv -f -- "$fresh" "$path" 2>&1) || refuse_failed "renaming $fresh to $path" "$said"
    tell state swapped
    done_with ok
}

main "$@" </dev/null
