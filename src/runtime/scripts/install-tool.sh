# Replaces a tool with one rename, and keeps the old one beside it. Arguments: PATH STAGED DIGEST.
#
# A link is replaced by a file, because its target may belong to a package or to another installation.
main() {
    path=$1 staged=$2 wanted=$3
    digest "$path"
    [ "$digest" != "$wanted" ] || finish ok
    new=${path%/*}/.${path##*/}.quorate-new
    trap 'remove_file "$new"' EXIT
    output=$(write_new 2>&1) || refuse_failed "writing $new" "$output"
    digest "$new"
    [ "$digest" = "$wanted" ] || refuse digest "$staged has digest ${digest:-unreadable}"
    [ -n "$(tool_version "$new")" ] || refuse failed "$staged does not run on this host"
    must "syncing $new" flush "$new"
    if [ -e "$path" ]; then
        name_previous "$path"
        # If the tool is a symbolic link, this keeps the link itself.
        output=$({ remove_file "$previous" && make_hard_link "$path" "$previous"; } 2>&1) || refuse_failed "keeping $path" "$output"
    fi
    must "renaming $new to $path" rename_path "$new" "$path"
    finish ok
}

# The new file gets the owner, mode and label of the old one. A missing tool gets those of etcdctl, or else of etcd.
write_new() {
    model=$path
    [ -e "$model" ] || model=${path%/*}/etcdctl
    [ -e "$model" ] || model=${path%/*}/etcd
    pin 5 "$model" || return
    model=$pinned
    # File capabilities belong to the old program, so the other attributes are not copied.
    stage_file "$new" "$(stat -L -c %a=%u:%g -- "$model")" from_file "$staged" cat && set_access "$new" u+x && label_like "$model" "$new"
}
