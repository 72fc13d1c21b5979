# shellcheck shell=sh
# The main process of a holder pod. It ends once the restart timer in the helper pod has released the member's pod, or has
# ended itself. Argument: the mount point of the member's volume.
trap '' TERM
timer=/quorate/volume/timer
[ -e /quorate/volume ] || timer=$1/.quorate/timer
last='' unchanged=0
while pulse=$(stat -c %Y "$timer/pulse") && [ "$unchanged" -lt 15 ]; do
    if [ "$pulse" = "$last" ]; then unchanged=$((unchanged + 1)); else unchanged=0; fi
    last=$pulse
    sleep 1
done
# The controller must not go on as if the member were still stopped.
[ ! -e "$timer/armed" ] || mv "$timer/armed" "$timer/expired"
