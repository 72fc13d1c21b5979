# shellcheck shell=sh
# Creates a v2 backup in a private directory, prints it as a tar.gz, and always removes it. Arguments: ETCDCTL MEMBER WAL.
#
# etcdctl gets copies of the member's files, because it would follow their links, and before 2.3 it has no option for a separate WAL
# directory. It needs the helpers for files.
set -f
umask 077
etcdctl=$1 snap=$2/snap wal=${3:-$2/wal}

# check-scripts: the directory is private
main() {
    tmp=$(mktemp -d /var/tmp/quorate-backup.XXXXXX) || exit 70
    trap 'rm -rf "$tmp"' EXIT
    trap 'exit 129' HUP
    trap 'exit 130' INT
    trap 'exit 141' PIPE
    trap 'exit 143' TERM
    work=$tmp/work
    mkdir -p "$work/from/member/snap" "$work/from/member/wal" || exit 70
    # Without this file, 3.5 succeeds and writes nothing (observed 3.5.37).
    : >"$work/from/member/snap/db" || exit 70
    copy_log "$work/from/member" && back_up >&2 || exit 71
    [ -d "$work/to/member/wal" ] || exit 72
    # Since 3.3 etcdctl creates a v3 database without keys (observed 3.3.27). 3.0 to 3.2 create none, and a restore expects none.
    rm -f -- "$work/to/member/snap/db" || exit 70
    { tar -C "$work/to" -cf - member || : >"$tmp/failed"; } | gzip -1 || exit 73
    [ ! -e "$tmp/failed" ] || exit 73
}

# Copies the last two raft snapshots, because the WAL may not record the newest one yet, and the WAL from the older one on.
copy_log() { # TO
    first_index=''
    for name in $(list_numbered "$snap" snap | tail -n 2); do
        first_index=${first_index:-${name#*-}}
        copy_file "$snap/$name" "$1/snap/$name" || return
    done
    for name in $(list_numbered "$wal" wal | segments_from "${first_index%.snap}"); do
        copy_file "$wal/$name" "$1/wal/$name" || return
    done
}

list_numbered() { # DIR EXTENSION
    # shellcheck disable=SC2010 # only names of etcd's form pass
    LC_ALL=C ls -- "$1/" | grep -xE "[0-9a-f]{16}-[0-9a-f]{16}[.]$2"
}

# A segment's name ends with its first index. The prefix makes awk compare those as text.
segments_from() { # INDEX
    LC_ALL=C awk -F '[-.]' -v first="x$1" '
        "x" $2 <= first { needed = "" }
        { needed = needed " " $0 }
        END { print needed }'
}

back_up() {
    open_staged_tool "$etcdctl" || return
    lent_dir=$work
    [ -z "$program_account" ] || lend_dir "$work" || return
    run_program '' ETCDCTL_API=2 -- backup --data-dir "$lent_dir/from" --backup-dir "$lent_dir/to" || return
    remove_tree "$work/from"
    [ -z "$program_account" ] || reclaim_dir "$work"
}

main
