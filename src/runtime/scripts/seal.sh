# Records the digest of a rollback point in its marker file. Arguments: DIR [WAL-DIR].
#
# Runs after the member is up again, because it reads the whole copy.
main() {
    # Run at the lowest priority, so that etcd is not slowed down.
    renice -n 19 -p "$$" >/dev/null 2>&1
    note=$1.json
    text=
    { IFS= read -r text <"$note"; } 2>/dev/null
    [ -n "$text" ] || refuse missing "$note is missing or empty"
    case $text in
        *'"sha256":'*) ;;
        *'}')
            digest_of_copy "$@"
            [ -n "$digest" ] || refuse failed "cannot read the files in $1"
            said=$({ printf '%s\n' "${text%\}},\"sha256\":\"$digest\"}" >"$note.part" && flush "$note.part" && mv -f -- "$note.part" "$note"; } 2>&1) || {
                rm -f -- "$note.part"
                refuse_failed "writing $note" "$said"
            }
            ;;
    esac
    done_with ok
}
main "$@" </dev/null
