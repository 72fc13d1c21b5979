# Finds out what a restart timer has done, and removes it unless it stays armed. Arguments: DIR TOKEN ORDER. The orders:
#
#   resume   leaves it armed if it still is, once no earlier command runs under it
#   expire   makes it start the member now
#   disarm   keeps it from starting the member
#
# An empty TOKEN means the timer of any run.
main() {
    timer=$1 token=$2 order=$3
    { read -r owner <"$timer/armed" || read -r owner <"$timer/expired"; } 2>/dev/null || owner=$token
    if [ ! -d "$timer" ] || [ "${token:-$owner}" != "$owner" ]; then
        emit state gone
        finish ok
    fi
    case $order in
        resume) finish_if_armed ;;
        expire) true >"$timer/due" ;;
    esac
    if [ "$order" = expire ]; then await_timer_process; else stop_timer; fi
    if [ -s "$timer/report" ]; then
        emit state expired
        while read -r key value; do emit "$key" "$value"; done <"$timer/report"
    elif [ -e "$timer/pulse" ] && [ ! -e "$timer/disarmed" ]; then
        emit state lost
    else
        emit state gone
    fi
    remove_timer
    finish ok
}

finish_if_armed() {
    while has_running_command; do short_sleep 1; done
    is_armed_with "$token" && find_timer_process || return 0
    emit state armed
    finish ok
}
