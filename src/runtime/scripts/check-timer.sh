# Does nothing. Like every script, it is refused if the restart timer has expired.
main() {
    finish ok
}
