# Reports the digest of the etcd in an image that this helper pod has opened. Argument: IMAGE.
main() {
    find_open_image "$1" || refuse image "$output"
    digest "$image_process/exe"
    emit digest "$digest"
    finish ok
}
