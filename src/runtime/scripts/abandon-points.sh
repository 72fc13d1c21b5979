# Marks rollback points as abandoned in their marker files. Arguments: RUN POINT...
#
# These points are newer than the ones being restored. Using them together with later points would mix two histories.
main() {
    run=$1
    shift
    for point in "$@"; do
        marker=$point.json
        text=$(from_file "$marker" head -n 1 2>/dev/null)
        case $text in
            *'"given_up":'*) ;;
            *'}') write_marker "$marker" "${text%\}},\"given_up\":\"$run\"}" ;;
            # A copy without a marker file is not a rollback point.
            *) ;;
        esac
    done
    finish ok
}
