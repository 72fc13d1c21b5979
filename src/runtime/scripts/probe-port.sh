# Opens a TCP connection and closes it again. Arguments: ADDRESS PORT.
main() {
    if ! command -v bash >/dev/null 2>&1; then
        check_name_only "$1"
        finish ok
    fi
    # shellcheck disable=SC2016 # bash expands these
    output=$(with_timeout 5 bash -c 'exec 3<>"/dev/tcp/$1/$2"' probe "$1" "$2" 2>&1)
    case $?:$output in
        0:*) emit port open ;;
        *'Connection refused'*) emit port closed ;;
        # This bash was built without network redirections.
        *'No such file'*) check_name_only "$1" ;;
        *) emit port unreachable ;;
    esac
    finish ok
}

# Without a means to connect, at least the name is checked. getent exits with 2 if it finds none.
check_name_only() { # ADDRESS
    with_timeout 5 getent ahosts "$1" >/dev/null 2>&1
    case $?:$1 in
        2:*:*) emit port unknown ;;
        2:*[!0-9.]*) emit port unreachable ;;
        *) emit port unknown ;;
    esac
}
