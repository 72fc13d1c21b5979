# Runs a rehearsal's supervisor in private network and PID namespaces, and then removes its directory.
# Arguments: DIR QUORATE UNSHARE-FLAG...
#
# The supervisor exits when its standard input closes, even if the controller was killed. That ends the first process of
# the PID namespace, and the kernel then kills all others. A clone that is kept lasts as long as the file DIR/keep.
dir=$1 quorate=$2
shift 2
trap : HUP INT TERM
# shellcheck disable=SC2016 # the inner shells expand these
sh -c 'echo $$ >"$0/pid" && exec "$@"' "$dir" unshare "$@" --ipc --net --pid --fork --kill-child --mount-proc sh -c '
    (PATH=$PATH:/usr/sbin:/sbin && { ip link set lo up || ifconfig lo up; }) >&2 || exit
    QUORATE_REHEARSAL_WORKER=1 "$2"
    exec </dev/null >/dev/null 2>&1
    while [ -e "$1/keep" ]; do sleep 1; done
' quorate-clone "$dir" "$quorate"
rm -rf -- "$dir"
