# Writes the file of a bare container, unless it stands for that container, and reports it. Arguments: FILE ID TEXT.
main() {
    if [ ! -f "$1" ] || ! grep -qsF -e "$2" -- "$1.state"; then
        rm -f -- "$1.state"
        write_atomically "$1" "$3"
        write_atomically "$1.state" "$2$nl"
    fi
    emit policy "$(sed -n 2p -- "$1.state")"
    base64 <"$1" | emit_lines text
    finish ok
}
