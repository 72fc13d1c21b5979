# Writes the files of a new member, and has its unit or Compose read them. Further arguments: PROJECT (PATH TEXT)...
main() {
    project=$1
    shift
    command -v "$engine" >/dev/null 2>&1 || refuse missing "$engine is not installed"
    [ ! -d "$data/member" ] || refuse exists "$data already contains a member's data"
    while [ $# -ge 2 ]; do
        create_file "$1" "$2"
        shift 2
    done
    if [ -n "$compose_file" ]; then
        find_compose_project "$compose_file" "$name" || refuse failed "$compose_error"
        compose_project=$project
        output=$(compose 90 up --no-start --no-deps --no-build --pull never "$name" 2>&1) || refuse failed "$output"
    fi
    must "creating $data" make_dir "$data" 700
    if [ -n "$unit" ]; then
        output=$({ systemctl daemon-reload && enable_at_first_start "$unit"; } 2>&1) || refuse failed "loading $unit: $output"
    fi
    finish ok
}

create_file() { # PATH TEXT
    if [ -e "$1" ]; then
        [ "$(from_file "$1" cat)" != "$2" ] || return 0
        same_creation "$(from_file "$1" cat)" "$2" || refuse exists "$1 already exists"
    fi
    case $2 in '#!'*) mode=755 ;; *) mode=644 ;; esac
    must "creating ${1%/*}" make_dir "${1%/*}"
    must "writing $1" write_file "$1" "$mode" print_line "$2"
}
