# shellcheck shell=bash
# Helpers for moves of data in the lab. Source it after tests/support/containers.sh.

# add_disk HOST MOUNT-POINT: a mount that /etc/fstab lists.
add_disk() { on_host "$1" "mkdir -p /srv/disks$2 $2 && echo '/srv/disks$2 $2 none bind,nofail 0 0' >>/etc/fstab && systemctl daemon-reload && mount $2"; }

# declare_data_dir [DIR]: for all members of an imported spec.
declare_data_dir() {
  sed -i '/^ *data_dir *=/d' "$SPEC/cluster.hcl"
  [[ $# -eq 0 ]] || sed -i "s|^  member .*{\$|&\n    data_dir = \"$1\"|" "$SPEC/cluster.hcl"
}

# declare_wal_dir [DIR]
declare_wal_dir() {
  grep -q '^  settings *= {$' "$SPEC/cluster.hcl" || add_to_cluster 'settings = {\n  }'
  sed -i '/^ *wal-dir *=/d' "$SPEC/cluster.hcl"
  [[ $# -eq 0 ]] || sed -i "s|^  settings *= {\$|&\n    wal-dir = \"$1\"|" "$SPEC/cluster.hcl"
}

# assert_runs_in DATA WAL HOST: the host's etcd has exactly these files open, whatever it calls them.
assert_runs_in() {
  on_host "$3" bash -s "$1" "$2" <<'HOST' || fail "the etcd of $3 does not run in $1 and $2"
is_open() {
  for pid in $(pgrep -x etcd); do
    for fd in /proc/"$pid"/fd/*; do [[ ! $fd -ef $1 ]] || return 0; done
  done
  return 1
}
logs=("$2"/*.wal)
is_open "$1/member/snap/db" && is_open "${logs[-1]}"
HOST
}
