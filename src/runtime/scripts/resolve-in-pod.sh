# Looks up a name in a helper pod. A NetworkPolicy may keep it from DNS, and the result is then unknown. Argument: NAME.
main() {
    if with_timeout 5 getent ahosts -- "$1" >/dev/null 2>&1; then
        emit name found
    elif with_timeout 3 getent ahosts kubernetes.default.svc >/dev/null 2>&1; then
        emit name missing
    else
        emit name unknown
    fi
    finish ok
}
