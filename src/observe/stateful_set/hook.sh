# Prints the scripts among these files, from the member's volumes or its image. Arguments: IMAGE PATH...
main() {
    find_open_image "$1" || exit 1
    shift
    for path in "$@"; do
        for file in "$image_process/root$path" "$path"; do
            [ -f "$file" ] || continue
            case $path:$(head -c 2 -- "$file") in *.sh:* | *:'#!') head -c 65536 -- "$file" && echo ;; esac
        done
    done
}

main "$@" </dev/null
