# Applies a patch to the database of a member that does not run on it, and gives it a new raft log. Arguments:
#
#   DATA WAL SUFFIX   the member's data, or with a SUFFIX its staged data
#   STATE             `draft` or `final`. A draft is never moved into place
#   DIGEST            that of standard input, which has the two meta pages, the appended pages, the raft snapshot and the WAL
#   OLD-META          if given, the digest that the meta pages must have
#   PAGE-SIZE FIRST-PAGE PAGES
#   SNAP-NAME SNAP-SIZE WAL-NAME
main() {
    locate_data "$1" "$2" "$3"
    stage=$4 input_digest=$5 old_meta=$6 page_size=$7 first_page=$8 pages=$9
    shift 9
    snap_name=$1 snap_size=$2 wal_name=$3
    db=$member_dir/snap/db input=$member_dir/quorate-patch
    [ -f "$db" ] || refuse missing "$db does not exist"
    [ -d "$log_dir" ] || refuse missing "$log_dir does not exist"
    trap 'remove_file "$input" "$member_dir/quorate-snap" "$log_dir/quorate-wal"' EXIT
    must "writing $input" stage_file "$input" 600 read_input
    digest "$input"
    [ "$digest" = "$input_digest" ] || refuse failed "the patch for $db arrived incomplete"
    refuse_if_busy "${member_dir%/member}" "$log_dir"
    refuse_if_changed
    [ "$stage" = final ] || must "writing to $member_dir" stage_file "$member_dir/quorate-draft" 600 true

    # Nothing refers to these yet, so a full disk leaves the data as it was.
    snap_at=$(((2 + pages) * page_size))
    must "appending to $db" write_pages "$first_page" fsync print_part "$((2 * page_size))" "$((pages * page_size))"
    must "writing the raft snapshot" stage_file "$member_dir/quorate-snap" "$db" print_part "$snap_at" "$snap_size"
    must "writing the WAL" stage_file "$log_dir/quorate-wal" "$db" print_log "$((snap_at + snap_size))"

    # etcd refuses to start on any mixture that these leave. With the new database and the old log, it would skip every write.
    trap '' HUP INT PIPE TERM
    must "placing the WAL" place_file "$log_dir/quorate-wal" "$log_dir/$wal_name"
    must "placing the raft snapshot" place_file "$member_dir/quorate-snap" "$member_dir/snap/$snap_name"
    must "removing the old log" remove_old_log
    flush "$log_dir/"
    must "writing to $db" write_pages 0 notrunc,fsync print_part 0 "$((2 * page_size))"
    [ "$stage" = draft ] || must "finishing $member_dir" remove_file "$member_dir/quorate-draft"
    finish ok
}

read_input() {
    cat <&9
}

refuse_if_changed() {
    [ -n "$old_meta" ] || return 0
    meta=$(from_file "$db" head -c "$((2 * page_size))" | sha256sum)
    [ "${meta%% *}" = "$old_meta" ] || refuse changed "$db has changed since it was read"
}

print_part() { # OFFSET SIZE
    from_file "$input" tail -c "+$(($1 + 1))" | head -c "$2"
}

# A WAL file has its full size from the start, so that a write need not grow it.
print_log() { # OFFSET
    from_file "$input" tail -c "+$(($1 + 1))" || return
    size=$(($(stat -c %s -- "$input") - $1))
    # check-scripts: it extends standard output
    [ "$size" -ge 64000000 ] || { dd if=/dev/null bs=1 seek="$((63999999 - size))" conv=notrunc 2>/dev/null && printf '\0'; }
}

write_pages() ( # FIRST CONVERSIONS COMMAND...
    first=$1 conversions=$2
    shift 2
    pin 6 "$db" || exit
    # check-scripts: it is pinned
    "$@" | dd of="$pinned" bs="$page_size" seek="$first" conv="$conversions"
)

remove_old_log() {
    set +f
    for file in "$log_dir"/*.wal "$member_dir"/snap/*.snap "$member_dir"/snap/*.snap.db; do
        case ${file##*/} in "$wal_name" | "$snap_name") continue ;; esac
        [ ! -f "$file" ] || remove_file "$file" || return
    done
}

exec 9<&0
