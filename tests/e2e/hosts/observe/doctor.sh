#!/usr/bin/env bash
# On booted hosts, `status` names a broken link and the member that causes elections, and `doctor` names a slow disk, a
# delayed link and a busy key.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 3
# On a tmpfs, only the disk that the test slows down is slow.
for host in h1 h2 h3; do on_host "$host" 'mkdir -p /srv/disk && mount -t tmpfs -o mode=755 disk /srv/disk'; done
lab_etcd 3.5.37 --config env --data /srv/disk/etcd
SPEC=$WORK/spec
mkdir "$SPEC"
run_expect 0 quorate import "-ssh-config=$LAB_DIR/ssh_config" "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz" 10.77.0.11

leader() { quorate status -json | jq -r .status.leader || true; }
lead() {
  local id
  id=$(lab_etcdctl member list | awk -F', ' -v name="$1" '$3 == name { print $1 }')
  wait_for 60 "$1 leads" lab_etcdctl move-leader "$id"
}
has_cause() { [[ $(quorate status -json | jq -r '.status.causes[] | "\(.kind) \(.members | join(" "))"') == "$1" ]]; }
# found CHECK: prints the members of each such finding in the last report.
found() { jq -r --arg check "$1" '[.doctor.findings[] | select(.check == $check) | .members | join(" ")] | sort | join(", ")' "$WORK/OUT"; }

# slow_disk HOST DELAY: delays each sync of the member until fast_disk.
slow_disk() {
  local pid
  pid=$(pgrep -x etcd | while read -r pid; do
    if grep -qs "/quorate-q$(printf %s "$LAB_DIR" | sha256sum | cut -c1-6)/$1/" "/proc/$pid/cgroup"; then echo "$pid"; fi
  done)
  strace -f -qq -o /dev/null -e trace=fdatasync -e "inject=fdatasync:delay_exit=$2" -p "$pid" &
  TRACER=$!
  on_exit stop_child "$TRACER"
  wait_for 10 "the member is traced" grep -qE 'TracerPid:\s+[1-9]' "/proc/$pid/status"
}
fast_disk() { kill "$TRACER" && { wait "$TRACER" || true; }; }

log "a broken link between the followers"
lead h2
"${IN_NET[@]}" nft -f - <<'RULES'
add table bridge faults
add chain bridge faults forward { type filter hook forward priority 0; }
add rule bridge faults forward ip saddr { 10.77.0.11, 10.77.0.13 } ip daddr { 10.77.0.11, 10.77.0.13 } drop
RULES
wait_for 60 "status names the link" has_cause "link-broken h1 h3"
run_expect 2 quorate status
assert_contains "$OUT" "tolerates no further failure"
run_expect 1 quorate restart -auto-approve
assert_contains "$ERR" "h1 and h3 cannot reach each other"
"${IN_NET[@]}" nft delete table bridge faults
wait_for 60 "the cluster is healthy" quorate status

log "a slow disk and a busy key"
head -c 500000 /dev/zero | tr '\0' x >"$WORK/value"
for _ in {1..30}; do lab_etcdctl put /jobs/queue/state <"$WORK/value" >/dev/null; done
slow_disk h3 60ms
start_writer load "$ENDPOINTS" --api v3 --workers 1 --interval-ms 50
run_expect 2 quorate doctor -json
stop_writer load
fast_disk
assert_eq "$(json "$WORK/OUT" '[.doctor.findings[] | select(.check == "wal-fsync" or .check == "backend-commit").members[]] | join(" ")')" h3 "slow disks"
assert_contains "$(json "$WORK/OUT" '.doctor.findings[] | select(.check == "busy-key").summary')" /jobs/queue/state

log "a leader whose disk stalls"
has_lost_the_lead() { lab_etcdctl --command-timeout=1s put tick x >/dev/null 2>&1 || true; [[ $(leader) == h[12] ]]; }
for _ in 1 2 3; do
  lead h3
  slow_disk h3 4s
  wait_for 90 "another member leads" has_lost_the_lead
  fast_disk
done
wait_for 60 "status blames h3" has_cause "repeated-elections h3"

log "a delayed link"
"$TESTS/lab/delay" h1 150
# etcd smooths its round trips, and records them every 30 seconds.
run_expect 2 quorate doctor -for=70s -json "-html=${QUORATE_DOCTOR_PAGE:-$WORK/doctor.html}"
assert_eq "$(found round-trip)" "h1 h2, h1 h3" "slow links"
assert_contains "$(json "$WORK/OUT" '.doctor.findings[].check')" timeouts
