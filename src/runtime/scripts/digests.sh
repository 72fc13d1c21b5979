# Reports the digest of each file, or that it is missing. Arguments: FILE...
main() {
    for file in "$@"; do
        if [ -f "$file" ]; then
            digest "$file"
            emit file "${digest:-unreadable}"
        else
            emit file missing
        fi
    done
    finish ok
}
