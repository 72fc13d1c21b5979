# Saves a binary for rollback. Arguments: SOURCE EXPECTED-DIGEST STORE VERSION.
main() {
    [ -f "$1" ] || refuse missing "$1 does not exist"
    known=
    keep "$@"
    tell path "$kept"
    tell copied "$copied"
    done_with ok
}
main "$@" </dev/null
