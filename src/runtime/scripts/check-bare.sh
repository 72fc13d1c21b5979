# Run by a restart timer, for a container whose replacement may have been interrupted. Arguments: DIR ENGINE NAME ID POLICY.
#
# ID is the container at the stop, and POLICY its restart policy. Either container is whole, so the file must follow the container.
main() {
    timer=$1 engine=$2 name=$3 old=$4 policy=$5
    "$engine" container inspect -- "$name" >/dev/null 2>&1 || "$engine" rename "$name.quorate-new" "$name"
    [ "$("$engine" container inspect --format '{{.Id}}' -- "$name")" = "$old" ] || mv -f -- "$timer/changed" "$timer/committed"
    [ "$engine" != docker ] || docker update "--restart=$policy" "$name"
    finish ok
}
