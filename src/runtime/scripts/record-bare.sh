# Records the containers that a file stands for. Arguments: FILE IDS POLICY.
main() {
    write_atomically "$1.state" "$2$nl$3$nl"
    finish ok
}
