# Writes the file of a bare container, unless it stands for that container, and reports it. Arguments: FILE ID TEXT.
main() {
    if [ ! -f "$1" ] || ! grep -qsF -e "$2" -- "$1.state"; then
        remove_file "$1.state"
        write_bare_file "$1" "$3"
        write_bare_file "$1.state" "$2$nl"
    fi
    emit policy "$(from_file "$1.state" sed -n 2p)"
    from_file "$1" base64 | emit_lines text
    finish ok
}
