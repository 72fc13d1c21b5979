# Installs the binary that `prepare-swap` staged. Arguments: PATH OLD-PRINT NEW-PRINT OLD NEW.
#
# A single rename ensures that PATH is always either the old or the new binary. This runs while the member is down, so a
# digest is recomputed only if the file's fingerprint has changed.
main() {
    path=$1 old_print=$2 new_print=$3 old=$4 new=$5
    staged_file=${path%/*}/.${path##*/}.quorate-new
    [ ! -d "$path" ] || refuse failed "$path is a directory"
    [ -L "$path" ] || [ -e "$path" ] || refuse missing "$path does not exist"
    fingerprint_pair "$path" "$staged_file"
    if [ "$first_print" != "$old_print" ]; then
        digest "$path"
        if [ "$digest" = "$new" ]; then
            remove_file "$staged_file" 2>/dev/null
            emit state already
            finish ok
        fi
        [ "$digest" = "$old" ] || refuse digest "$path has digest ${digest:-unreadable}"
    fi
    if [ "$second_print" != "$new_print" ]; then
        [ -e "$staged_file" ] || refuse not-prepared "$staged_file does not exist"
        digest "$staged_file"
        [ "$digest" = "$new" ] || refuse digest "$staged_file has digest ${digest:-unreadable}"
    fi
    keep_for_timer "$path"
    # The directory is not synced. After a power loss the old binary may be back, and the next observation detects that.
    must "renaming $staged_file to $path" rename_path "$staged_file" "$path"
    emit state swapped
    finish ok
}
