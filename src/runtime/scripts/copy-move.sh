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
    must "writing $placed.part" touch -- "$placed.part"
    for_each_directory update
    refuse_if_in_use "$from"
    [ -z "$(files_in "$from" -newer "$placed.part")" ] || refuse busy "$from has changed while it was copied"
    must "writing $placed" touch -- "$placed"
    rm -f -- "$placed.part"
    flush "$placed"
    for_each_directory place
    [ $# = 0 ] || wait "$reloading" || reload_systemd
    finish ok
}

# Only now, because a unit that needs the new disk stops with it, and that must not happen to all members at once.
write_drop_ins() { # (NAME TEXT)...
    directory=/etc/systemd/system/$unit.d
    must "creating $directory" make_public_directory "$directory"
    umask 022
    while [ $# -ge 2 ]; do
        write_marker "$directory/$1" "$2"
        shift 2
    done
    umask 077
    with_timeout 60 systemctl daemon-reload >/dev/null 2>&1 &
    reloading=$!
}

# This script is repeated if its connection breaks.
take_back() { # SUFFIX
    [ -f "$placed" ] && [ ! -d "$to$1.part.quorate-move" ] || return 0
    must "renaming $to$1" mv -- "$to$1" "$to$1.part.quorate-move"
}

update() { must "copying $from$1 to $to$1" mirror "$from$1" "$to$1.part.quorate-move" "$1"; }

place() { # SUFFIX
    final=$to$1
    [ ! -d "$final" ] || must "replacing $final" rmdir -- "$final"
    must "renaming $final.part.quorate-move" mv -- "$final.part.quorate-move" "$final"
    flush "${final%/*}/"
}

# shellcheck disable=SC2030 # mirror_file runs in this subshell
mirror() ( # FROM TO SUFFIX
    IFS=$nl
    cd -- "$1" || exit
    if [ "$3" = /member ]; then
        directories=$(find . -type d) files=$(find . -type f ! -name '*.tmp') || [ "$moment" = running ] || exit
    else
        directories=. files=$(find . -maxdepth 1 -name '*.wal') || [ "$moment" = running ] || exit
    fi
    for directory in $directories; do
        [ -d "$2/$directory" ] || make_like "$directory" "$2/$directory" || exit
    done
    for file in $(cd -- "$2" && find . -type f); do
        [ -e "$file" ] || rm -f -- "$2/$file" || exit
    done
    open_wal=$(printf '%s\n' "$files" | grep '[.]wal$' | sort | tail -n 1)
    # shellcheck disable=SC2086 # lists of lines, split on purpose
    originals=$(stat -c '%n/%s %y' -- $files 2>/dev/null) copies=$(cd -- "$2" && stat -c '%n/%s %y' -- $files 2>/dev/null)
    for original in $originals; do
        case $nl$copies$nl in *"$nl$original$nl"*) continue ;; esac
        file=${original%/*}
        # A running member removes old files.
        mirror_file "$file" "$2/$file" || { [ "$moment" = running ] && [ ! -e "$file" ]; } || exit
    done
    if [ "$moment" = stopped ]; then
        for file in $files; do
            [ -f "$2/$file" ] || { echo "$file cannot be read" && exit 1; }
        done
    fi
    # A disk may report only now that it is full or broken.
    if [ "$can_patch" = yes ]; then find "$2" -exec sync -- {} +; else sync; fi
)

# shellcheck disable=SC2031 # it runs in the subshell of mirror
mirror_file() { # FROM TO
    if [ "$can_patch" = no ]; then
        cp -a -- "$1" "$2" || return
    elif [ -f "$2" ] && { [ "$1" = ./snap/db ] || [ "$1" = "$open_wal" ]; }; then
        (unset IFS && patch_file "$1" "$2") || return
    else
        cp -a --reflink=auto -- "$1" "$2" || return
    fi
    # etcd writes to these two in place, so an equal size and time must never pass for equal content.
    case $moment:$1 in running:./snap/db | running:"$open_wal") touch -t 200001010000 -- "$2" ;; esac
}
