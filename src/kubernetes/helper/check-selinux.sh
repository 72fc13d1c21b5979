# shellcheck shell=sh
# Runs before a helper pod mounts anything. Under SELinux each pod gets a level of its own, and a mount gives the volume that
# level, which would lock the running member out of its data.
if grep -aqs ':s0:c[0-9]' /proc/self/attr/current; then
    echo "the node uses SELinux, so the StatefulSet's pods need a fixed securityContext.seLinuxOptions.level"
    exit 1
fi
