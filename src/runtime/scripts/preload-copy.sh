# Reads a running member's database and its copy from `copy-ahead` into the page cache. Argument: DATA.
#
# `copy-data` compares the two while the member is down, which takes several times as long from the disk.
main() {
    must_resolve_dir "$1"
    real=$resolved_path
    set +f
    set -- "$real".part.quorate-*-ahead/db "$real/member/snap/db"
    set -f
    size=$(stat -c %s -- "$1" 2>/dev/null) || refuse missing "$1 does not exist"
    available=$(awk '$1 == "MemAvailable:" { print $2 }' /proc/meminfo)
    # With less memory, the copy would displace the pages that etcd serves from.
    if [ "$((3 * size / 1024))" -lt "${available:-0}" ]; then
        renice -n 10 -p "$$" >/dev/null 2>&1
        for file in "$@"; do must "reading $file" from_file "$file" discard_input; done
        emit loaded yes
    fi
    finish ok
}

discard_input() {
    cat >/dev/null
}
