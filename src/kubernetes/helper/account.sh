# shellcheck shell=sh
# Prints the user and the group of the idle etcd in a helper pod.
process=$(grep -lsxz 'gatewa[y]' /proc/[0-9]*/cmdline | head -n 1)
awk '$1 == "Uid:" || $1 == "Gid:" { print $2 }' "${process%/cmdline}/status"
