# Removes a binary that `prepare-swap` staged but that will not be installed. Arguments: PATH.
main() {
    output=$(rm -f -- "${1%/*}/.${1##*/}.quorate-new" 2>&1) || refuse_failed "removing the staged file next to $1" "$output"
    finish ok
}
