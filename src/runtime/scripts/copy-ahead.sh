# Copies the large files of a running member, for `copy-data` to bring up to date after the stop. Arguments: DATA WAL SUFFIX ACTION.
#
# ACTION is `copy` or `discard`. The copy is inconsistent, and its name marks it as temporary. Nothing is copied if the file system
# has reflinks, or the tools lack the options for the update.
main() {
    suffix=$3 action=$4 copied=no
    real=$(cd -P -- "$1" 2>/dev/null && pwd) || refuse missing "$1 does not exist"
    real_wal=
    [ -z "$2" ] || real_wal=$(cd -P -- "$2" 2>/dev/null && pwd) || refuse missing "$2 does not exist"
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
    rm -rf -- "$real".part.quorate-*-ahead ${real_wal:+"$real_wal".part.quorate-*-ahead}
    set -f
}

has_reflinks() {
    probe=$real.part.quorate-$suffix-ahead
    cp --reflink=always -- "$real/member/snap/db" "$probe" 2>/dev/null
    set -- $?
    rm -f -- "$probe"
    return "$1"
}

# A file gets its name only once it is on disk, so that one with the original's size and time also has its content. The member may
# remove a WAL file meanwhile.
copy() ( # DIR
    ahead=$1.part.quorate-$suffix-ahead
    mkdir -m 700 -- "$ahead" && cd -- "$1" || exit
    # etcd still writes to the newest WAL file.
    for file in $(find . -type f -name '*.wal' | sort -r | tail -n +2) member/snap/db; do
        [ -f "$file" ] || continue
        if cp -a --sparse=always -- "$file" "$ahead/next"; then
            flush "$ahead/next" && mv -- "$ahead/next" "$ahead/${file##*/}" || exit
        else
            [ ! -e "$file" ] || exit
        fi
    done
)
