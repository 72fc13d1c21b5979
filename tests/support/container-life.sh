# shellcheck shell=bash
# Takes an imported cluster of containers through every command. Source it after tests/support/containers.sh. The cluster
# runs 3.5.37 with enable-v2=false, which 3.6 drops, and the lab's registry has 3.6.18.

IMAGE=10.77.0.1:5000/etcd
# shellcheck disable=SC2016 # the host expands this
with_engine='engine=$(systemctl -q is-active docker && echo docker || echo podman);'

refuses_early() {
  log "a missing tag is refused while all members run"
  local pids
  pids=$(etcd_pids)
  declare_version 3.6.13
  plan_refused "$IMAGE:3.6.13-0"
  declare_version 3.5.37
  assert_eq "$(etcd_pids)" "$pids" "etcd's processes"
}

# The image's etcd is intact, but its user cannot open the data.
load_bad_image() {
  on_host "$1" "$with_engine \$engine pull -q $IMAGE:3.6.18-0 && id=\$(\$engine create $IMAGE:3.6.18-0) &&
    \$engine commit -c 'USER 65534' \$id $IMAGE:3.6.18-bad && \$engine rm \$id" >/dev/null 2>&1
}

rolls_back_a_bad_image() {
  log "a member whose new image does not come up is rolled back"
  # Every host must have the same image, so one makes it for all.
  load_bad_image h1
  local host
  for host in h2 h3; do
    on_host h1 "$with_engine \$engine save $IMAGE:3.6.18-bad" | on_host "$host" "$with_engine \$engine load -q" >/dev/null
  done
  add_to_cluster "release { image = \"$IMAGE:\${version}-bad\" }"
  declare_version 3.6.18
  run_expect 1 quorate apply -auto-approve
  assert_contains "$OUT$ERR" "permission denied"
  sed -i '/^  release {/d' "$SPEC/cluster.hcl"
  lab_at_version 3.5.37
  each_lab_host assert_same_definitions
}

resumes_an_upgrade() {
  log "an upgrade that is killed while a member is stopped resumes"
  declare_version 3.6.18
  in_background apply -auto-approve
  journal_reaches "$RUN" 1 "$(entry_of intent start)"
  kill -9 "$RUN"
  run_ended 137
  wait_for 60 "the hosts are unlocked" quorate apply -auto-approve
  run_expect 0 quorate plan -detailed-exitcode
  lab_at_version 3.6.18
  local host lines
  for host in h1 h2 h3; do
    lines=$(changed_lines "$host")
    assert_contains "$(grep '^>' <<<"$lines")" "$IMAGE:3.6.18-0"
    assert_eq "$(grep -ciE '^< .*enable.v2' <<<"$lines")" 1 "removed options on $host"
    assert_at_most "$(wc -l <<<"$lines")" 5 "changed lines on $host: $lines"
  done
}

rolls_back() {
  log "rollback brings back the files as they were"
  run_expect 0 quorate rollback -auto-approve -accept=revisions-go-back -points -to=3.5.37
  declare_version 3.5.37
  run_expect 0 quorate plan -detailed-exitcode
  lab_at_version 3.5.37
  each_lab_host assert_same_definitions
}

maintains() {
  log "settings, restart and defrag"
  sed -i '/^  settings = {/,/^  }/d' "$SPEC/cluster.hcl"
  add_to_cluster 'settings = { quota-backend-bytes = "3000000000" }'
  apply_spec
  local url pids kept
  for url in ${ENDPOINTS//,/ }; do
    assert_contains "$("${IN_NET[@]}" curl -fsS "${CURL_TLS[@]}" "$url/metrics")" "etcd_server_quota_backend_bytes 3e+09"
  done
  pids=$(etcd_pids)
  run_expect 0 quorate restart -auto-approve
  kept=$(etcd_pids | paste - <(echo "$pids") | awk '$1 == $2')
  assert_empty "$kept" "processes that were not restarted"
  assert_not_contains "$OUT" 'E | {"level":"info"'
  run_expect 0 quorate defrag -auto-approve
  run_expect 0 quorate drift
}

restores() {
  log "backup and restore"
  lab_etcdctl put fruit apple >/dev/null
  run_expect 0 quorate backup
  local backup
  backup=$(find "$SPEC/.quorate/backups" -name manifest.json -printf '%h\n' | sort | tail -n 1)
  lab_etcdctl put fruit pear >/dev/null
  run_expect 0 quorate restore -auto-approve "${backup##*/}"
  assert_eq "$(lab_etcdctl get --print-value-only fruit)" apple "the restored value"
}

member_id() { lab_etcdctl member list | awk -F', ' -v name="$1" '$3 == name { print $1 }'; }
crash_for_good() {
  # shellcheck disable=SC2016 # the host expands these
  on_host "$1" 'pid=$(pgrep -f ^/usr/local/bin/etcd) && kill -STOP $pid &&
    truncate -s 16384 "$(find /proc/$pid/fd -lname "*/snap/db" | head -n 1)" && kill -9 $pid'
}

changes_members() {
  local host id
  for host in h1 h2 h3; do
    log "$host is replaced"
    id=$(member_id "$host")
    run_expect 0 quorate apply -auto-approve "-replace=$host"
    assert_ne "$(member_id "$host")" "$id" "$host has kept its ID"
  done
  run_expect 0 quorate drift

  log "recover"
  crash_for_good h1
  crash_for_good h3
  run_expect 0 quorate recover -auto-approve
  run_expect 0 quorate plan -detailed-exitcode
  run_expect 0 lab_etcdctl endpoint health
  assert_eq "$(lab_etcdctl get --print-value-only fruit)" apple "the recovered value"
}

removes_a_member() {
  log "a removed member stays stopped after a reboot"
  sed -i 's/^  member "h3" {$/&\n    state = "absent"/' "$SPEC/cluster.hcl"
  apply_spec
  "$TESTS/lab/power" h3 off
  "$TESTS/lab/power" h3 on
  wait_for 60 "h3 has booted" on_host h3 'systemctl is-system-running | grep -xE "running|degraded"'
  assert_not_printed '^etcd[.]service ' on_host h3 systemctl list-unit-files --state=enabled
  assert_not_printed etcd on_host h3 '! systemctl -q is-active docker || docker ps --no-trunc --format {{.Image}}'
  assert_no_output "the ID of h3" member_id h3
}

repairs() {
  restores
  changes_members
}

container_life() {
  each_lab_host save_definitions
  run_expect 0 quorate status
  refuses_early
  start_writer life "$ENDPOINTS" "${WRITER_TLS[@]}"
  rolls_back_a_bad_image
  resumes_an_upgrade
  stop_writer life
  rolls_back
  maintains
  repairs
}
