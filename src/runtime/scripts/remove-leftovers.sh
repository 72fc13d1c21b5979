# Removes files that quorate left on a host. Arguments: STORE BINARY DATA WAL PATH...
#
# Each path is checked again. It must have one of quorate's names, and must not be a link or in use. Paths that are kept
# are reported with the reason.
main() {
    resolve "$@"
    shift 4
    for path in "$@"; do
        remove "$path"
    done
    finish ok
}

remove() {
    [ -e "$1" ] || { emit gone "$1"; return; }
    is_ours "$1" || { emit kept "$1 (not created by quorate)"; return; }
    case $kind in
        release)
            if is_run_from "$1"; then
                emit kept "$1 (a process is running from it)"
                return
            fi
            ;;
        beside)
            if [ -e "$data.quorate-replacing" ] && [ "${1#"$unit".quorate-trial-}" = "$1" ]; then
                emit kept "$1 (the data is being replaced)"
                return
            fi
            if find_holder "$1"; then
                emit kept "$1 (process $holder has it open)"
                return
            fi
            ;;
    esac
    # Rename it first, so that a partly removed copy is never mistaken for a complete one.
    gone=$1
    if [ "$kind" = beside ] && [ -d "$1" ]; then
        gone=$unit.part.quorate-replaced-$$
        output=$(rename_path "$1" "$gone" 2>&1) || { emit kept "$1 ($output)"; return; }
    fi
    output=$(remove_tree "$gone" 2>&1) || { emit kept "$1 ($output)"; return; }
    [ "$kind" != beside ] || remove_file "$1.json" 2>/dev/null
    emit gone "$1"
}
