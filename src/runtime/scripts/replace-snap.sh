# Replaces a raft snapshot with standard input, which is in base64. Arguments: DATA NAME OLD-DIGEST NEW-DIGEST RUN.
#
# The old file is kept outside the directory of the snapshots, where etcd would warn of it.
main() {
    path=$1/member/snap/$2 kept=$1/member/$2.quorate-$5 part=$1/member/$2.quorate-part
    digest "$path"
    [ "$digest" != "$4" ] || finish ok
    [ "$digest" = "$3" ] || refuse digest "$path has changed since it was read"
    trap 'rm -f -- "$part"' EXIT
    errors=$(write_part 2>&1) || refuse_failed "writing $part" "$errors"
    digest "$part"
    [ "$digest" = "$4" ] || refuse failed "the content for $path arrived incomplete"
    flush "$part"
    errors=$(mv -f -- "$part" "$path" 2>&1) || refuse_failed "renaming $part to $path" "$errors"
    flush "${path%/*}/"
    finish ok
}

# A copy has the owner, mode and label of the original.
write_part() {
    cp -a -- "$path" "$kept" && rm -f -- "$part" && cp -a -- "$path" "$part" && printf '%s\n' "$content" | base64 -d >"$part"
}
content=$(cat)
