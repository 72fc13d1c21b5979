# Opens a TCP connection and closes it again. Arguments: ADDRESS PORT.
main() {
    if ! command -v bash >/dev/null 2>&1; then
        emit port unknown
        finish ok
    fi
    # shellcheck disable=SC2016 # bash expands these
    output=$(with_timeout 5 bash -c 'exec 3<>"/dev/tcp/$1/$2"' probe "$1" "$2" 2>&1)
    case $?:$output in
        0:*) emit port open ;;
        *'Connection refused'*) emit port closed ;;
        # This bash was built without network redirections.
        *'No such file'*) emit port unknown ;;
        *) emit port unreachable ;;
    esac
    finish ok
}
