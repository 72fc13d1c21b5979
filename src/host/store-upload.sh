# Stores a file from standard input. `why_not_stored` in transfer.rs explains the exit codes. Arguments:
#
#   TARGET PART    the file, and its name until it is complete
#   DIGEST MODE    input that ends early, as after a lost connection, has another digest
#   CHUNKS SIZE    the number and size of the chunks to acknowledge (pace.rs)
#   DECODER        the command that decodes the input
#   CONTENT        `snapshot` or `any`
#
# It prints the file's fingerprint, which later shows whether the digest is still valid. It starts syncing the file without waiting,
# which shortens a later sync. After a power loss the file may have a different digest, so every user of an uploaded file checks that.
target=$1 part=$2 digest=$3 mode=$4 chunks=$5 chunk_size=$6 decoder=$7 content=$8

fail() { # EXIT-CODE
    remove_file "$part"
    exit "$1"
}

# check-scripts: dd only copies standard input to standard output
receive() {
    # If dd cannot read full blocks, all chunks are acknowledged up front.
    has_full_blocks=yes
    dd count=0 iflag=fullblock status=none </dev/null >/dev/null 2>&1 || has_full_blocks=no
    while [ "$chunks" -gt 0 ]; do
        [ "$has_full_blocks" = no ] || dd bs="$chunk_size" count=1 iflag=fullblock status=none || return
        echo >&3
        chunks=$((chunks - 1))
    done
    $decoder
}

has_digest() { # FILE
    if [ "$content" = snapshot ] && [ "$(from_file "$1" tail -c 32 | od -An -v -tx1 | tr -dc 0-9a-f)" = "$digest" ]; then return 0; fi
    (exec </dev/null >/dev/null 2>&1 3>&- && flush "$1") &
    sum=$(from_file "$1" openssl dgst -sha256 -r 2>/dev/null) || sum=$(from_file "$1" sha256sum) || fail 5
    [ "${sum%% *}" = "$digest" ]
}

trap 'fail 9' HUP INT TERM PIPE
[ ! -d "$target" ] || [ -L "$target" ] || exit 3
make_dir "${target%/*}" || exit 6
open_new_file "$part" || fail 7
file=$pinned
receive 3>&1 >&8 || fail 7
# A program cannot run while it is open for writing.
# check-scripts: it is pinned
if [ "$file" != "$part" ]; then exec 5<"$file" && file=/proc/self/fd/5; fi
exec 8>&-
has_digest "$file" || fail 8
set_access "$file" "$mode" || fail 11
[ -z "${quorate_lock:-}" ] || (require_lock) || fail $?
rename_path "$part" "$target" || fail 10
LC_ALL=C stat -c %d:%i:%s:%y:%z "$target" 2>/dev/null
exit 0
