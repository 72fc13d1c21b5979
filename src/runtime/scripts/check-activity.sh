# Reports what a reboot would interrupt.
main() {
    report_activity
    finish ok
}
