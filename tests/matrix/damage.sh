# shellcheck shell=sh
# The damage that the fault matrix and the random walks do to a member's data directory. Both send this file to the member's host.

lose_data() { # DIRECTORY
  rm -r "$1/member"
}

# The meta pages are left, and point beyond the end of the file.
truncate_database() { # DIRECTORY
  truncate -s 16384 "$1/member/snap/db"
}

# Changes one byte of a value in the middle of the log. etcd would repair damage at the end, as a torn write. A new member may have
# no such value yet, and then stays as it is.
corrupt_log() { # DIRECTORY VALUE
  for wal in "$1"/member/wal/*.wal; do newest=$wal; done
  offset=$(grep -abo "$2" "$newest" | head -n -3 | sed -n '1s/:.*//p')
  [ -z "$offset" ] || printf '#' | dd of="$newest" bs=1 seek="$offset" conv=notrunc status=none
}
