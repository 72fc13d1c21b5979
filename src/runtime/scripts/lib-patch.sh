# Brings the copy of a large file up to date.

has_tools() {
    cmp -s -i 1 -n 1 /dev/null /dev/null 2>/dev/null && cp --help 2>&1 | grep -q attributes-only
}

# Compares two files in windows of 16 MB, on up to four processors, and rewrites the windows that differ. Both must be pinned.
# check-scripts: the caller has pinned them
patch_file() { # FROM TO
    bytes=$(stat -L -c %s -- "$1") && [ -f "$2" ] && truncate -s "$bytes" -- "$2" || return
    workers=$(nproc) && [ "$workers" -le 4 ] || workers=4
    worker=0 pids=
    while [ "$worker" -lt "$workers" ]; do
        patch_windows "$1" "$2" "$worker" &
        pids="$pids $!" worker=$((worker + 1))
    done
    status=0
    for pid in $pids; do wait "$pid" || status=1; done
    return "$status"
}

# check-scripts: the caller has pinned them
patch_windows() { # FROM TO FIRST
    index=$3 window=16777216
    while [ "$((index * window))" -lt "$bytes" ]; do
        cmp -s -i "$((index * window))" -n "$window" -- "$1" "$2" ||
            dd if="$1" of="$2" bs=1M skip="$((index * 16))" seek="$((index * 16))" count=16 iflag=fullblock conv=notrunc status=none ||
            return
        index=$((index + workers))
    done
}
