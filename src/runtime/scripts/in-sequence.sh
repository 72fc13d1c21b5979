# Runs the functions part_0, part_1 and so on, each of which is a whole script. It ends at the first that refuses or leaves its member
# running. Arguments: TIMER TOKEN (COUNT ARGUMENT...)...
#
# The first part arms that restart timer. Each other part passes the checks that it would pass as a command of its own.

run_part() ( # NUMBER COUNT ARGUMENT...
    quorate_part=part_$1 quorate_left=$2
    shift 2
    for quorate_word in "$@"; do
        shift
        [ "$quorate_left" -le 0 ] || set -- "$@" "$quorate_word"
        quorate_left=$((quorate_left - 1))
    done
    "$quorate_part" "$@"
)

quorate_dir=$1 quorate_token=$2 quorate_number=0
shift 2
# A part exits with this in place of 0 if no other may follow (`finish` in lib-common.sh).
quorate_halt=77
while [ $# -gt 0 ]; do
    [ -z "${quorate_lock:-}" ] || require_lock
    [ "$quorate_number" = 0 ] || check_fence "$quorate_dir" "$quorate_token"
    run_part "$quorate_number" "$@"
    quorate_status=$?
    [ "$quorate_status" != "$quorate_halt" ] || exit 0
    [ "$quorate_status" = 0 ] || exit "$quorate_status"
    # The controller holds a line break back until it knows that the session's end marker does not follow.
    echo
    shift "$(($1 + 1))"
    quorate_number=$((quorate_number + 1))
done
