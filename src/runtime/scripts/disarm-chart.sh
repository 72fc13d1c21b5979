# Moves aside the files by which Bitnami's older scripts act. With member_id, the preStop hook removes the member, and a start fails
# once the ID has changed. After a removal in member_removal.log, a start deletes the data. Argument: DATA.
main() {
    for file in "$1/member_id" "${1%/*}/member_removal.log"; do
        [ -f "$file" ] || continue
        must "moving $file aside" rename_path "$file" "$file.before-quorate"
    done
    finish ok
}
