# Reports the newest run that has moved a member's database aside together with its WAL. Arguments: DATA WAL [FILE...], where a FILE
# may be a directory that was moved with DATA in it.
main() {
    data=$1
    must_resolve "$data"
    real=$resolved_path wal=''
    if [ -n "$2" ]; then must_resolve "$2" && wal=$resolved_path; fi
    shift 2
    {
        runs_with "$real" /member
        runs_with "$real/member" ''
        for file in "$@"; do
            case $data in "$file"/*) runs_with "$file" "${data#"$file"}/member" ;; esac
        done
    } | sort | tail -n 1 | emit_lines run
    finish ok
}

# A name with a number after the run's ID holds what a failed start has left.
runs_with() ( # PATH MEMBER-DIR
    set +f
    for aside in "$1".quorate-replaced-*; do
        id=${aside##*.quorate-replaced-}
        case $id in *.*) continue ;; esac
        [ -f "$aside$2/snap/db" ] || continue
        [ -z "$(find "$aside" ${wal:+"$wal.quorate-replaced-$id"} -name '*.wal' 2>/dev/null)" ] || printf '%s\n' "$id"
    done
)
