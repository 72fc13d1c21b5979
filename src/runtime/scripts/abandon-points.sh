# Marks rollback points as abandoned in their marker files. Arguments: RUN POINT...
#
# These points are newer than the ones being restored. Using them together with later points would mix two histories.
main() {
    run=$1
    shift
    for point in "$@"; do
        note=$point.json
        text=
        { IFS= read -r text <"$note"; } 2>/dev/null
        case $text in
            *'"given_up":'*) ;;
            *'}')
                said=$({ printf '%s\n' "${text%\}},\"given_up\":\"$run\"}" >"$note.part" && flush "$note.part" && mv -f -- "$note.part" "$note"; } 2>&1) || {
                    rm -f -- "$note.part"
                    refuse_failed "writing $note" "$said"
                }
                ;;
            # A copy without a marker file is not a rollback point.
            *) ;;
        esac
    done
    done_with ok
}
main "$@" </dev/null
