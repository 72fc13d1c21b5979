# Reports the boot ID, and how far systemd has come.
main() {
    read_boot_id
    emit boot "$boot_id"
    emit state "$(systemctl is-system-running 2>/dev/null)"
    finish ok
}
