# Removes a binary that `prepare-swap` staged but that will not be installed. Arguments: PATH.
main() {
    must "removing the staged file next to $1" remove_file "${1%/*}/.${1##*/}.quorate-new"
    finish ok
}
