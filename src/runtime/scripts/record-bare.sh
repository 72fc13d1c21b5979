# Records the containers that a file stands for. Arguments: FILE IDS POLICY.
main() {
    write_bare_file "$1.state" "$2$nl$3$nl"
    finish ok
}
