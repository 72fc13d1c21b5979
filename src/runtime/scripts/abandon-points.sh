# Marks rollback points as abandoned in their marker files. Arguments: RUN POINT...
#
# These points are newer than the ones being restored. Using them together with later points would mix two histories.
main() {
    run=$1
    shift
    for point in "$@"; do
        marker=$point.json
        text=
        { IFS= read -r text <"$marker"; } 2>/dev/null
        case $text in
            *'"given_up":'*) ;;
            *'}')
                output=$({ printf '%s\n' "${text%\}},\"given_up\":\"$run\"}" >"$marker.part" && flush "$marker.part" && mv -f -- "$marker.part" "$marker"; } 2>&1) || {
                    rm -f -- "$marker.part"
                    refuse_failed "writing $marker" "$output"
                }
                ;;
            # A copy without a marker file is not a rollback point.
            *) ;;
        esac
    done
    finish ok
}
