#!/usr/bin/env bash
# Removes a part of one member or of all, and follows `status` until the cluster is whole: each part, in created and adopted
# clusters, as root and under an account.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support lab-members containers certificates rebuild

parts=(data parent wal binary unit options certificates account host)
layouts=(adopted-etcd created-etcd adopted-root created-root)

set_up() { # LAYOUT
  local account=${1#*-} host
  clear_hosts
  for host in h1 h2 h3; do on_host "$host" 'rm -rf /usr/local/lib/quorate'; done
  if [[ $1 == adopted-* ]]; then
    for host in h1 h2 h3; do
      on_host "$host" "id etcd || useradd -r etcd; install -d -o $account /srv/etcd"
    done
    lab_etcd 3.5.37 --tls --config env --user "$account" --data /srv/etcd/data --set wal-dir=/srv/etcd/wal
    rm -rf "${WORK:?}/$1" "$WORK/$1.store"
    import_lab "$1" "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz"
  else
    use_lab_spec "$1" create 'release = "3.5.37"'
    sed -i -e 's|snapshot-count = 5000|wal-dir = "/srv/etcd/wal"|; s|soak = "1s"|soak = "0s"|' \
      -e 's|address  = each.value|&\n    data_dir = "/srv/etcd/data"|' "$SPEC/cluster.hcl"
    add_to_cluster "runtime \"systemd\" { user = \"$account\" }"
  fi
  # One layout gets its certificates back from the backup, and the others from their CA.
  if [[ $1 != adopted-etcd ]]; then
    cp "$LAB_DIR/pki/ca.crt" "$SPEC/ca.pem"
    cp "$LAB_DIR/pki/ca.key" "$SPEC/ca-key.pem"
    declare_ca ca 'allow_ca_merge = true'
  fi
  include_keys
  [[ $1 == adopted-* ]] || converge
  ENDPOINTS=https://10.77.0.11:2379,https://10.77.0.12:2379,https://10.77.0.13:2379
  CURL_TLS=(--cacert "$LAB_DIR/pki/ca.crt" --cert "$LAB_DIR/pki/client.crt" --key "$LAB_DIR/pki/client.key")
}

# Prints the command that removes a part. The options of a created member are in its unit.
removal() { # PART
  local unit='rm /etc/systemd/system/etcd.service; systemctl daemon-reload'
  case $1 in
    data) echo 'rm -r /srv/etcd/data' ;;
    parent) echo 'rm -r /srv/etcd' ;;
    wal) echo 'rm -r /srv/etcd/wal' ;;
    binary) echo 'rm /usr/local/bin/etcd' ;;
    unit) echo "$unit" ;;
    options) echo "rm /etc/default/etcd || { $unit; }" ;;
    certificates) echo 'rm -r /etc/etcd/pki' ;;
    account) echo 'userdel etcd' ;;
    host) echo "$unit; userdel etcd; rm -rf /srv/etcd /etc/etcd /etc/default/etcd /usr/local/bin/etcd* /usr/local/lib/quorate" ;;
  esac
}

follow_status() {
  local step words steps
  for _ in 1 2 3; do
    if quorate status -json >"$WORK/status"; then return; fi
    json "$WORK/status" '.status.causes[] | "cause: \(.kind): \(.summary)"'
    mapfile -t steps < <(jq -c '.status.causes[0].cures[0].steps[]?' "$WORK/status")
    [[ ${#steps[@]} -gt 0 ]] || fail "status suggests nothing: $(json "$WORK/status" '[.status.wrong[].found] | join("; ")')"
    for step in "${steps[@]}"; do
      [[ $(jq -r .type <<<"$step") == command ]] || fail "this is left to the user: $step"
      mapfile -t words < <(jq -r '.args[]' <<<"$step")
      [[ ${words[0]} != restore ]] || words+=(-age-key=key.txt -accept={old-members-stopped,backup-unproved})
      run_expect 0 quorate "${words[@]}" -auto-approve
    done
  done
  run_expect 0 quorate status
}

lose() { # LAYOUT PART HOST...
  local layout=$1 part=$2 host mark=$RANDOM
  shift 2
  log "$layout: $* without $part"
  lab_etcdctl put saved "$mark"
  back_up
  lab_etcdctl put later "$mark"
  for host in "$@"; do on_host "$host" "systemctl stop etcd; $(removal "$part")"; done
  # Nothing but a restore brings back the keys of an adopted member without its CA.
  if [[ $layout:$part:$# == adopted-etcd:host:1 ]]; then
    on_host h2 'tar -C / -c etc/etcd/pki' | on_host h1 'useradd -r etcd; tar -C / -x'
    tar -C "$LAB_DIR/pki/h1" -c . | on_host h1 'tar -C /etc/etcd/pki -x && chown -R etcd: /etc/etcd/pki'
  fi
  follow_status
  for host in h1 h2 h3; do
    assert_eq "$(host_etcdctl "$host" get saved --print-value-only)" "$mark" "a key of the backup on $host"
    # Only the loss of all data may cost a write.
    case $part:$# in
      data:3 | parent:3 | wal:3 | host:3) ;;
      *) assert_eq "$(host_etcdctl "$host" get later --print-value-only)" "$mark" "a later key on $host" ;;
    esac
    assert_eq "$(on_host "$host" 'ps -o user= -C etcd; systemctl is-enabled etcd' | xargs)" "${layout#*-} enabled" "the process on $host"
  done
  run_expect 0 quorate plan -detailed-exitcode
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 3 --tls
set_up adopted-etcd
lose adopted-etcd parent h1 h2 h3
lose adopted-etcd options h1 h2 h3

log "a restore stops no member while another could not start on its data"
on_host h1 'systemctl stop etcd; chmod 700 /srv; stat -c %i /srv/etcd/data' >"$WORK/inode"
process=$(on_host h2 pidof etcd)
run_expect 1 quorate restore -auto-approve -age-key=key.txt "$BACKUP"
assert_contains "$OUT$ERR" "h1 exits in a trial start on the restored data"
assert_eq "$(on_host h2 pidof etcd)" "$process" "the process of h2"
assert_eq "$(on_host h1 'chmod 755 /srv; stat -c %i /srv/etcd/data')" "$(<"$WORK/inode")" "the data directory of h1"
follow_status

log "a member that runs without its optional environment file, and one whose unit only systemd still has"
on_host h2 'sed -i "s|^EnvironmentFile=|Environment=ETCD_NAME=h2 ETCD_DATA_DIR=/srv/etcd/data ETCD_WAL_DIR=/srv/etcd/wal\n&|" /etc/systemd/system/etcd.service
  rm /etc/default/etcd; systemctl daemon-reload; systemctl --no-block restart etcd'
on_host h3 rm /etc/systemd/system/etcd.service
wait_for 30 "h2 runs with defaults" on_host h2 'ss -ltn | grep 127.0.0.1:2380'
run_expect 2 quorate status
assert_contains "$OUT" "h2: it lacks /etc/default/etcd"
assert_contains "$OUT" "restore -missing-files"
run_expect 0 quorate restore -missing-files -auto-approve -age-key=key.txt -accept=backup-unproved
on_host h2 systemctl restart etcd
on_host h3 'test -f /etc/systemd/system/etcd.service && systemctl is-enabled etcd'
wait_for 30 "all members serve" lab_etcdctl endpoint health

for layout in "${layouts[@]}"; do
  set_up "$layout"
  for part in "${parts[@]}"; do
    [[ $part != account || $layout == *-etcd ]] || continue
    lose "$layout" "$part" h1
    lose "$layout" "$part" h1 h2 h3
  done
done
