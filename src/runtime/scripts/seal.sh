# Records the digest of a rollback point in its marker file. Arguments: DIR [WAL-DIR].
#
# Runs after the member is up again, because it reads the whole copy.
main() {
    # Run at the lowest priority, so that etcd is not slowed down.
    renice -n 19 -p "$$" >/dev/null 2>&1
    marker=$1.json
    text=$(from_file "$marker" head -n 1 2>/dev/null)
    [ -n "$text" ] || refuse missing "$marker is missing or empty"
    case $text in
        *'"sha256":'*) ;;
        *'}')
            digest_of_copy "$@"
            [ -n "$digest" ] || refuse failed "cannot read the files in $1"
            write_marker "$marker" "${text%\}},\"sha256\":\"$digest\"}"
            ;;
    esac
    finish ok
}
