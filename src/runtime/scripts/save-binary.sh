# Saves a binary for rollback. Arguments: SOURCE EXPECTED-DIGEST STORE VERSION.
main() {
    [ -f "$1" ] || refuse missing "$1 does not exist"
    known=
    save_binary "$@"
    emit path "$saved"
    finish ok
}
