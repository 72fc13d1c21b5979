# Copies programs from an image to STORE/VERSION, if they have the planned digests.
# Arguments: ENGINE IMAGE STORE VERSION SUPPLEMENT [NAME DIGEST]... The controller sends the program SUPPLEMENT if the image lacks it.
main() {
    image=$2 store=$3 version=$4 supplement=$5
    pull_or_refuse "$1" "$image"
    shift 5
    case " $* " in
        *' etcdctl '* | *' etcdutl '*) copy_programs "$image" "$store" etcd etcdctl etcdutl ;;
        *) copy_programs "$image" "$store" etcd ;;
    esac
    must "creating $store/$version" make_dir "$store/$version"
    while [ $# -ge 2 ]; do
        if [ "$1" = "$supplement" ] && [ ! -f "$work/$1" ]; then
            shift 2
            continue
        fi
        verify_program "$image" "$1" "$2"
        file=$store/$version/$1
        digest "$file"
        if [ "$digest" != "$2" ]; then
            remove_file "$file.sha256"
            must "installing $file" rename_path "$work/$1" "$file"
        fi
        [ "$1" != etcd ] || record_image "$file" "$2" "$image"
        shift 2
    done
    remove_tree "$work_dir"
    finish ok
}
