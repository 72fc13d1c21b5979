# Pulls an image unless the host has it, and reports its digest. Arguments: ENGINE IMAGE.
main() {
    pull_or_refuse "$1" "$2"
    emit id "$image_id"
    finish ok
}
