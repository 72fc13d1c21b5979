# Saves the etcd of an image for rollback, with the image's name. Arguments: ENGINE IMAGE DIGEST STORE VERSION.
main() {
    pull_or_refuse "$1" "$2"
    copy_programs "$2" "$4" etcd
    verify_program "$2" etcd "$3"
    known=$3
    save_binary "$work_dir/etcd" "$3" "$4" "$5"
    remove_tree "$work_dir"
    record_image "$saved" "$3" "$2"
    emit path "$saved"
    finish ok
}
