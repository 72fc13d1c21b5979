# shellcheck shell=sh
read_boot_id() {
    { read -r boot_id </proc/sys/kernel/random/boot_id; } 2>/dev/null || refuse failed "cannot read the kernel's boot ID"
}
