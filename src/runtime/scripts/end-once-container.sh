# Stops and removes the container of a single start. Further argument: SECONDS.
main() {
    for container in $("$engine" ps -aq --filter "label=$once_label" 2>/dev/null); do
        output=$({ "$engine" stop -t "$1" -- "$container" && "$engine" rm -- "$container"; } 2>&1) || refuse failed "$engine stop: $output"
    done
    finish ok
}
