# Reports whether a file has a private key, and its public half if openssl can derive that. Arguments: PATH
main() {
    [ -f "$1" ] || finish ok
    from_file "$1" grep -aq 'PRIVATE KEY-----' 2>/dev/null || finish ok
    emit found yes
    from_file "$1" openssl pkey -pubout -passin pass: 2>/dev/null | emit_lines public
    finish ok
}
