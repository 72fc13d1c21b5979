# Reports what kind of file a tool is, and its version. Argument: PATH.
main() {
    [ -x "${1%/*}/" ] || refuse permission "cannot look into ${1%/*}"
    [ -e "$1" ] || finish ok
    [ -r "$1" ] || refuse permission "cannot read $1"
    if [ "$(from_file "$1" head -c 4 2>/dev/null | tr -d '\0' | cut -c 2-4)" != ELF ]; then
        emit wrapper yes
        finish ok
    fi
    version=$(tool_version "$1")
    emit version "${version:-unknown}"
    name_previous "$1"
    [ ! -e "$previous" ] || emit previous yes
    finish ok
}
