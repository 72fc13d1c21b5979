# Replaces a raft snapshot with standard input, which is in base64. Arguments: DATA NAME OLD-DIGEST NEW-DIGEST RUN.
#
# The old file is kept outside the directory of the snapshots, where etcd would warn of it.
main() {
    path=$1/member/snap/$2 kept=$1/member/$2.quorate-$5 part=$1/member/$2.quorate-part
    digest "$path"
    [ "$digest" != "$4" ] || finish ok
    [ "$digest" = "$3" ] || refuse digest "$path has changed since it was read"
    trap 'remove_file "$part"' EXIT
    errors=$(write_part 2>&1) || refuse_failed "writing $part" "$errors"
    digest "$part"
    [ "$digest" = "$4" ] || refuse failed "the content for $path arrived incomplete"
    must "renaming $part to $path" place_file "$part" "$path"
    flush "${path%/*}/"
    finish ok
}

# Both files have the owner, mode and label of the original.
write_part() {
    copy_file "$path" "$kept" && printf '%s\n' "$content" | stage_file "$part" "$path" base64 -d
}
content=$(cat)
