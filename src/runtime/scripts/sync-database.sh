# Makes the rename at the end of a defragmentation durable. Argument: DATA.
main() {
    flush "$1/member/snap"
    finish ok
}
