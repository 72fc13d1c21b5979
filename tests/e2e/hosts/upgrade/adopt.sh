#!/usr/bin/env bash
# Upgrades adopted clusters on lab hosts: configured by flags, environment file or config file, with or without TLS, and as root
# or a sudo user. The writing client loses nothing, the plan is empty afterward, and only the binary changes on each host, keeping
# its owner and mode. The arguments are the layout and the two versions.
# suite: default env_tls_sudo 3.5.37 3.6.18
# suite: nightly env_tls_sudo 3.1.20 3.2.32
# suite: nightly plain 3.1.20 3.2.32
# suite: nightly file_tls_root 3.1.20 3.2.32
# suite: nightly flags_tls_sudo 3.1.20 3.2.32
# suite: nightly own_disk 3.1.20 3.2.32
# suite: nightly coreos 2.1.1 2.2.5
# suite: nightly env_tls_root 2.1.1 2.2.5
. "$(dirname "$0")/../../../prelude.sh"

# Lists a host's files, except logs, data, quorate's store and systemd's own state: each path with its type, mode and
# owner, plus size and time for non-directories, and a digest of every file outside the base system.
# shellcheck disable=SC2016 # the host expands these
listing_script='set -eu
data=$1 binary=$2
find / -xdev \( -path /proc -o -path /sys -o -path /dev -o -path /run -o -path /tmp -o -path /var/log \
  -o -path /usr/local/lib/quorate -o -path /var/lib/systemd -o -path /var/lib/private -o -path "$data" \
  -o -path "$data.quorate[-.]*" \) -prune -o -path "$binary" -printf "%p %y %m %u:%g\n" \
  -o -type d -printf "%p %y %m %u:%g\n" -o -printf "%p %y %m %u:%g %s %T@ %l\n" | sort
find /etc /opt /srv /root /home /usr/local \( -path /usr/local/lib/quorate -o -path "$data" -o -path "$data.quorate[-.]*" \) -prune \
  -o -type f ! -path "$binary" -exec sha256sum {} + | sort -k2'
list_host() {
  on_host "$2" sh -s -- "$(printf '%q ' "$DATA" "$BINARY")" <<<"$listing_script" >"$WORK/$2.$1"
  [[ $(wc -l <"$WORK/$2.$1") -gt 5000 ]] || fail "the file listing of $2 is too short"
}
assert_host_unchanged() {
  diff "$WORK/$1.before" "$WORK/$1.after" >"$WORK/diff" || fail "$1 was modified: $(cat "$WORK/diff")"
}

# An unusual group, so that a match cannot be accidental.
odd_owner() { on_host "$1" "chown root:adm $(printf %q "$BINARY") && chmod 755 $(printf %q "$BINARY")"; }

runs_version() {
  assert_contains "$("${IN_NET[@]}" curl -fsS -m 5 "${CURL_TLS[@]}" "$(lab_endpoint "$1")/version")" "\"etcdserver\":\"$TO\""
  assert_eq "$(on_host "$1" systemctl is-active "$UNIT")" active "$UNIT"
}
# shellcheck disable=SC2153 # from etcd.env
lab_endpoint() { tr , '\n' <<<"$ENDPOINTS" | sed -n "${1#h}p"; }

# Checks that no line of a private key appears in anything that quorate stored or printed.
no_secret() {
  local key
  [[ -f $LAB_DIR/pki/client.key ]] || fail "the lab has no keys"
  for key in "$LAB_DIR"/pki/*.key "$LAB_DIR"/pki/h?/*.key; do
    sed '/-----/d' "$key" >"$WORK/secret"
    assert_no_match "$key was leaked" -raFl -f "$WORK/secret" "$SPEC/.quorate" "$WORK/OUT" "$WORK/ERR" "$WORK/printed"
  done
}

# adopted KIND [LINE...] -- OPTION...: the OPTIONs go to install-etcd.
adopted() {
  local kind=$1 lines=() before
  shift
  while [[ $1 != -- ]]; do lines+=("$1") && shift; done
  shift
  lab_etcd "$FROM" "$@"
  put_data
  before=$(data)
  each_lab_host odd_owner
  each_lab_host list_host before
  use_lab_spec adopted "$kind" "${lines[@]}"
  # shellcheck disable=SC2153 # from etcd.env
  start_writer adopted "$ENDPOINTS" "${WRITER_TLS[@]}"
  run_expect 2 quorate plan -detailed-exitcode -var "release=$TO" "-out=$WORK/saved"
  cat "$WORK/OUT" >"$WORK/printed"
  apply "$TO"
  echo "$APPLIED" >>"$WORK/printed"
  stop_writer adopted
  assert_output "$before" "the data" data
  each_lab_host runs_version
  each_lab_host list_host after
  each_lab_host assert_host_unchanged
  cat "$WORK/saved" >>"$WORK/printed"
  no_secret
}

put_data() { if [[ $FROM == 3.5.* ]]; then lab_etcdctl put data/key value; else put_data_v2 "$(lab_endpoint h1)"; fi; }
data() { if [[ $FROM == 3.5.* ]]; then host_etcdctl h2 get --prefix data/; else data_v2 "$(lab_endpoint h2)"; fi; }

# Mounts two file systems: one for the data and one for its parent directory.
own_disk() {
  on_host "$1" 'mkdir -p /mnt/small && mount -t tmpfs -o size=50m none /mnt/small &&
    mkdir /mnt/small/etcd && mount -t tmpfs -o size=700m none /mnt/small/etcd'
}

host_client='client = { ca = "/etc/etcd/pki/ca.crt", cert = "/etc/etcd/pki/client.crt", key = "/etc/etcd/pki/client.key" }'
deploy='user = "deploy"' sudo='become = "sudo"'

FROM=$2 TO=$3
"$TESTS/fixtures/release-dir" "$RELEASES" "$FROM" "$TO"
start_lab 3 --tls
case $1 in
  env_tls_sudo)
    adopted adopt-all "$deploy" "$sudo" "$host_client" 'unit = "etcd-main"' -- \
      --config env --tls --user etcd --unit etcd-main.service --binary /opt/etcd/bin/etcd
    ;;
  plain) adopted adopt -- --config flags ;;
  file_tls_root)
    adopted adopt-all "pki = \"$LAB_DIR/pki\"" 'data_dir = "/srv/etcd data"' -- --config file --tls --user etcd --data "/srv/etcd data"
    ;;
  # A binary whose name does not suggest etcd.
  flags_tls_sudo) adopted adopt-all "$deploy" "$sudo" -- --config flags --tls --binary /opt/kv/kvd ;;
  coreos)
    adopted adopt-all "$deploy" "$sudo" 'unit = "etcd2.service"' -- \
      --config flags --unit etcd2.service --binary /usr/bin/etcd2 --data /var/lib/etcd2
    ;;
  env_tls_root) adopted adopt-all "$host_client" -- --config env --tls --user etcd --data "/srv/etcd data" ;;
  # The copies of data on a dedicated disk go to the parent file system.
  own_disk)
    each_lab_host own_disk
    lab_etcd "$FROM" --data /mnt/small/etcd
    use_lab_spec own_disk adopt
    refused "$TO" disk-rollback-point "free on the file system of /mnt/small " "a copy of /mnt/small/etcd"
    # Without rollback points, the upgrade needs only the space for the next start.
    sed -i 's/^  rollout {/  rollback_points { enabled = false }\n&/' "$SPEC/cluster.hcl"
    apply "$TO"
    ;;
  *) fail "unknown layout $1" ;;
esac
