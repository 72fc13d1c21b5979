# Installs a staged etcd at a member's path, and its tools beside it. Files that exist stay. Arguments: RELEASE-DIR BINARY LIST.
#
# Without a LIST, the member exists, and gets only its binary.
main() {
    list=$3
    if is_in_use "$2" && [ "$(version_of "$2")" != "$(version_of "$1/etcd")" ]; then
        refuse exists "another etcd runs $2, which has another version"
    fi
    install_if_missing "$1/etcd" "$2"
    [ -n "$list" ] || finish ok
    for tool in etcdctl etcdutl; do
        [ ! -f "$1/$tool" ] || install_if_missing "$1/$tool" "${2%/*}/$tool"
    done
    finish ok
}

version_of() ( # PATH
    open_program "$1" && run_program 20 -- --version | head -n 1
)

# check-scripts: the path is only compared with those of running programs
is_in_use() { # PATH
    [ -e "$1" ] && find /proc -maxdepth 2 -name exe -exec readlink {} + 2>/dev/null | grep -qxF -- "$(readlink -f -- "$1")"
}

list_program() { # NEW-FILE PATH
    list_installed "$1" '' "$2"
}

install_if_missing() { # SOURCE PATH
    [ ! -e "$2" ] || return 0
    must "creating ${2%/*}" make_dir "${2%/*}"
    must "copying $1 to $2" install_program "$1" "$2" list_program
    ! command -v restorecon >/dev/null 2>&1 || restorecon -- "$2" >/dev/null 2>&1
}
