# Copies the large files of a running member, for `copy-data` to bring up to date after the stop. Arguments: DATA WAL SUFFIX ACTION.
#
# ACTION is `copy` or `discard`. The copy is inconsistent, and its name marks it as temporary. Nothing is copied if the file system
# has reflinks, or the tools lack the options for the update.
main() {
    suffix=$3 action=$4 copied=no
    must_resolve_dir "$1"
    real=$resolved_path real_wal=''
    if [ -n "$2" ]; then must_resolve_dir "$2" && real_wal=$resolved_path; fi
    case $real_wal/ in "$real"/*) real_wal= ;; esac
    discard
    if [ "$action" = copy ] && has_tools && ! has_reflinks; then
        renice -n 10 -p "$$" >/dev/null 2>&1
        check_disk_space "$real" "$real_wal" copy
        output=$({ copy "$real" && { [ -z "$real_wal" ] || copy "$real_wal"; }; } 2>&1) || {
            discard
            refuse_failed "copying $real" "$output"
        }
        copied=yes
    fi
    emit copied "$copied"
    finish ok
}

# Also removes the copies of runs that were killed.
discard() {
    set +f
    remove_tree "$real".part.quorate-*-ahead ${real_wal:+"$real_wal".part.quorate-*-ahead}
    set -f
}

# check-scripts: the database is pinned, and the copy is in a private directory
has_reflinks() (
    probe=$real.part.quorate-$suffix-ahead
    enter_new_dir "$probe" && pin 5 "$real/member/snap/db" && cp --reflink=always -- "$pinned" db
    status=$?
    remove_tree "$probe"
    exit "$status"
) 2>/dev/null

# A file gets its name only once it is on disk, so that one with the original's size and time also has its content. The member may
# remove a WAL file meanwhile.
copy() ( # DIR
    enter_new_dir "$1.part.quorate-$suffix-ahead" || exit
    IFS=$nl
    # etcd still writes to the newest WAL file.
    for file in $(find "$1" -name "*$nl*" -prune -o -type f -name '*.wal' -print | sort -r | tail -n +2) "$1/member/snap/db"; do
        [ -f "$file" ] || continue
        if pin 5 "$file" && copy_pinned "$file"; then
            place_file ./next "./${file##*/}" || exit
        else
            [ ! -e "$file" ] || exit
        fi
    done
)

# The database is written through to the disk in small pieces. A flush of all of it at once would hold up etcd's own for seconds.
# `copy-data` gives it the original's owner and mode.
# check-scripts: the file is pinned, and the copy is in a private directory
copy_pinned() { # FILE
    case $1 in
        *.wal) cp -L --preserve=all --sparse=always -- "$pinned" next ;;
        *) dd if="$pinned" of=next bs=4M iflag=fullblock oflag=dsync conv=sparse status=none ;;
    esac
}
