# Run by the restart timer of a StatefulSet's pod. Ends the holder pod, so that Kubernetes replaces the stopped one. Argument: DIR.
main() {
    remove_file "$1/pulse"
    finish ok
}
