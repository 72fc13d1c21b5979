# Brings the copy at the target up to date. Further arguments: MOUNT-POINT MOMENT (DROP-IN TEXT)...
#
# MOMENT is `running` or `stopped`. Only the copy of a stopped member is consistent, and gets the name that etcd looks for.
main() {
    moment=$2
    lock_move
    require_mount "$1"
    has_data "$from" || refuse missing "$from has no data"
    can_patch=no
    ! has_tools || can_patch=yes
    if [ "$moment" = running ]; then
        renice -n 10 -p "$$" >/dev/null 2>&1
        for_each_directory update
        finish ok
    fi
    ! was_written "$to" || refuse exists "etcd has already run in $to"
    shift 2
    [ $# = 0 ] || write_drop_ins "$@"
    for_each_directory take_back
    must "writing $placed.part" stage_file "$placed.part" 600 true
    for_each_directory update
    refuse_if_in_use "$from"
    [ -z "$(files_in "$from" -newer "$placed.part")" ] || refuse busy "$from has changed while it was copied"
    must "writing $placed" write_file "$placed" 600 true
    remove_file "$placed.part"
    flush "${placed%/*}/"
    for_each_directory place
    [ $# = 0 ] || wait "$reloading" || reload_systemd
    finish ok
}

# Only now, because a unit that needs the new disk stops with it, and that must not happen to all members at once.
write_drop_ins() { # (NAME TEXT)...
    directory=/etc/systemd/system/$unit.d
    must "creating $directory" make_dir "$directory"
    while [ $# -ge 2 ]; do
        write_marker "$directory/$1" "$2" 644
        shift 2
    done
    with_timeout 60 systemctl daemon-reload >/dev/null 2>&1 &
    reloading=$!
}

# This script is repeated if its connection breaks.
take_back() { # SUFFIX
    [ -f "$placed" ] && [ ! -d "$to$1.part.quorate-move" ] || return 0
    must "renaming $to$1" rename_path "$to$1" "$to$1.part.quorate-move"
}

update() { must "copying $from$1 to $to$1" mirror "$from$1" "$to$1.part.quorate-move" "$1"; }

place() { # SUFFIX
    final=$to$1
    [ ! -d "$final" ] || must "replacing $final" remove_empty_dir "$final"
    must "renaming $final.part.quorate-move" rename_path "$final.part.quorate-move" "$final"
    flush "${final%/*}/"
}

mirror() ( # FROM TO SUFFIX
    IFS=$nl
    enter_dir "$1" || exit
    if [ "$3" = /member ]; then
        directories=$(list_here -type d) files=$(list_here -type f ! -name '*.tmp') || [ "$moment" = running ] || exit
    else
        directories=. files=$(find . -maxdepth 1 -name '*.wal' ! -name "*$nl*") || [ "$moment" = running ] || exit
    fi
    for directory in $directories; do
        [ -d "$2/$directory" ] || make_like "$1/$directory" "$2/${directory#.}" || exit
    done
    for file in $(enter_dir "$2" && list_here -type f); do
        [ -e "$file" ] || remove_file "$2/$file" || exit
    done
    open_wal=$(printf '%s\n' "$files" | grep '[.]wal$' | sort | tail -n 1)
    # shellcheck disable=SC2086 # lists of lines, split on purpose
    originals=$(stat -c '%n/%s %y' -- $files 2>/dev/null) copies=$(enter_dir "$2" && stat -c '%n/%s %y' -- $files 2>/dev/null)
    for original in $originals; do
        case $nl$copies$nl in *"$nl$original$nl"*) continue ;; esac
        file=${original%/*}
        # A running member removes old files.
        mirror_file "$1" "$2" "$file" || { [ "$moment" = running ] && [ ! -e "$file" ]; } || exit
    done
    if [ "$moment" = stopped ]; then
        for file in $files; do
            [ -f "$2/$file" ] || { echo "$file cannot be read" && exit 1; }
        done
    fi
    # A disk may report only now that it is full or broken.
    flush_tree "$2"
)

# Lists the entries below the working directory that pass the tests of find. A name with a line break would pass for two paths.
list_here() { # TEST...
    find . -name "*$nl*" -prune -o "$@" -print
}

mirror_file() ( # FROM TO FILE
    if [ "$can_patch" = yes ] && [ -f "$2/$3" ] && { [ "$3" = ./snap/db ] || [ "$3" = "$open_wal" ]; }; then
        unset IFS
        pin 5 "$1/$3" && original=$pinned && pin 6 "$2/$3" && patch_file "$original" "$pinned" || exit
    else
        copy_file "$1/$3" "$2/$3" || exit
    fi
    # etcd writes to these two in place, so an equal size and time must never pass for equal content.
    # check-scripts: it is pinned
    case $moment:$3 in running:./snap/db | running:"$open_wal") pin 6 "$2/$3" && touch -t 200001010000 -- "$pinned" ;; esac
)
