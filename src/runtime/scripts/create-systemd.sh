# Creates a systemd member. Arguments: UNIT UNIT-FILE UNIT-TEXT USER DATA WAL BIN-DIR (/PATH TEXT)... (NAME SOURCE)...
#
# Each PATH is a drop-in or configuration file. One that exists with other content is moved aside.
#
# An existing unit or binary is never changed, unless an earlier attempt left it: it matches what would be written, or has the
# same cluster token.
main() {
    unit=$1 file=$2 text=$3 user=$4 data=$5 wal=$6 bin=$7
    shift 7
    command -v systemctl >/dev/null 2>&1 || refuse missing 'systemctl is not installed'
    refuse_existing "$@"
    make_user
    remove_outdated_drop_ins
    must "creating $bin" make_dir "$bin"
    make_wal_parent "$user" "$data" "$wal"
    must "creating $data" make_dir "$data" 700
    must "giving $data to $user" set_access "$data" "700=$user:"
    while [ $# -ge 2 ]; do
        case $1 in
            /*) create_file "$1" "$2" ;;
            *) create_program "$1" "$2" ;;
        esac
        shift 2
    done
    must "writing $file" write_file "$file" 644 print_line "$text"
    if command -v restorecon >/dev/null 2>&1; then
        restorecon -R -- "$file" "$data" "$bin" >/dev/null 2>&1
    fi
    errors=$({ systemctl enable --no-reload -- "$unit" && systemctl daemon-reload; } 2>&1) || refuse failed "enabling $unit: $errors"
    finish ok
}

# An earlier member's data may have been moved to a disk that this one does not use.
remove_outdated_drop_ins() {
    set +f
    set -- "$file".d/quorate-mount-*.conf "$file".d/quorate-sandbox-*.conf
    set -f
    for drop_in in "$@"; do
        directory=$(sed -n 's|^# Written by quorate for \(.*\)/$|\1|p' "$drop_in" 2>/dev/null)
        case $data$nl$text in *"$directory"*) ;; *) remove_file "$drop_in" ;; esac
    done
}

# Every new ext4 file system has lost+found, which etcd ignores. On a mount point, earlier data is moved aside within it.
list_data_dir() {
    find "$data/." ! -name . -prune ! -name lost+found ! -name fixtures ! -name 'member.quorate-*' 2>/dev/null | sed 's|.*/||' | head -n 3
}

refuse_existing() {
    ours=no
    if [ -f "$file" ] && same_creation "$(from_file "$file" cat 2>/dev/null)" "$text" && [ -z "$(list_data_dir)" ]; then
        ours=yes
        # Stop a unit that is in a restart loop. A running unit is never stopped, and is refused below.
        case $(systemctl show --no-pager -p ActiveState -- "$unit" 2>/dev/null) in
            ActiveState=activating*)
                systemctl stop -- "$unit" >/dev/null 2>&1
                # Otherwise its next start would count as another restart.
                systemctl reset-failed -- "$unit" >/dev/null 2>&1
                ;;
        esac
    fi
    state=$(systemctl show --no-pager -p LoadState -p ActiveState -- "$unit" 2>/dev/null)
    case $state in
        *LoadState=masked*) refuse masked "$unit is masked" ;;
    esac
    case $state in
        *ActiveState=active* | *ActiveState=activating*) refuse exists "$unit is running" ;;
    esac
    if [ -e "$file" ] || [ -L "$file" ]; then
        [ "$ours" = yes ] || [ "$(from_file "$file" cat 2>/dev/null)" = "$text" ] || refuse exists "$file"
    else
        case $state in
            *LoadState=not-found*) ;;
            *) refuse exists "$unit ($(systemctl show --no-pager -p FragmentPath -- "$unit" 2>/dev/null))" ;;
        esac
    fi
    if [ -e "$data" ]; then
        [ -d "$data" ] || refuse exists "$data is not a directory"
        contents=$(list_data_dir)
        [ -z "$contents" ] || refuse exists "$data is not empty: $contents"
    fi
    while [ $# -ge 2 ]; do
        case $1 in /*) shift 2 && continue ;; esac
        digest "$2"
        wanted=$digest
        [ -n "$wanted" ] || [ "$1" = etcdutl ] || refuse missing "$2 does not exist"
        if [ "$ours" = no ] && { [ -e "$bin/$1" ] || [ -L "$bin/$1" ]; }; then
            digest "$bin/$1"
            # Leave an existing tool, such as etcdctl, in place.
            [ "$digest" = "$wanted" ] || [ "$1" != etcd ] || refuse exists "$bin/$1 is a different build from $2"
        fi
        shift 2
    done
    set +f
    running=$(ls -l /proc/[0-9]*/exe 2>/dev/null | EXE="-> $bin/etcd" awk 'index($0, ENVIRON["EXE"]) { print; exit }')
    set -f
    [ -z "$running" ] || refuse exists "a process is running $bin/etcd: $running"
}

create_file() { # PATH TEXT
    [ "$(from_file "$1" cat 2>/dev/null)" != "$2" ] || [ ! -f "$1" ] || return 0
    must "creating ${1%/*}" make_dir "${1%/*}"
    must "writing $1" stage_file "$1.quorate-part" 644 print_line "$2"
    [ ! -e "$1" ] || must "moving $1 aside" rename_path "$1" "$1.quorate-replaced-$(date -u +%Y%m%dT%H%M%SZ)"
    must "writing $1" place_file "$1.quorate-part" "$1"
    ! command -v restorecon >/dev/null 2>&1 || restorecon -- "$1" >/dev/null 2>&1
}

create_program() { # NAME SOURCE
    [ -e "$2" ] || return 0
    [ "$ours" = yes ] || [ ! -f "$bin/$1" ] || return 0
    must "copying $2 to $bin/$1" install_program "$2" "$bin/$1"
}
