# shellcheck shell=sh
# The main process of a helper pod. It ends the pod once its controller has been silent for 90 seconds. Argument: the mount
# point of the member's volume.
trap 'exit 0' TERM
if [ ! -e /quorate/volume ]; then
    # A full volume can still be inspected.
    mkdir -p -- "$1/.quorate"
    ln -s -- "$1/.quorate" /quorate/volume
fi
touch /quorate/alive
while [ "$(($(date +%s) - $(stat -c %Y /quorate/alive)))" -lt 90 ]; do
    sleep 5 &
    wait
done
kill -s TERM -- -1
