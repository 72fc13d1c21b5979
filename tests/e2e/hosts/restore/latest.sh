#!/usr/bin/env bash
# Destroys all three members of a cluster with TLS under the writing client, and restores all that the change log has.
# Only the writes of the last two seconds may be missing. Then follows and restores keys with authentication.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support follow

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 3 --tls
lab_etcd 3.5.37 --tls
export QUORATE_VAR_etcd_password=lab-password
login=()
as_root() { lab_etcdctl "${login[@]}" "$@"; }
revision() { as_root get x -w json | jq .header.revision; }
SPEC=$WORK/spec
mkdir "$SPEC"
run_expect 0 quorate import "-ssh-config=$LAB_DIR/ssh_config" -etcd-user=root \
  "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz" 10.77.0.11
start_service recorder -follow
log_reaches 1

log "all members are destroyed"
start_writer load "$ENDPOINTS" --api v3 --interval-ms 20 --record "$WORK/acknowledged" --read-back-seconds 1 "${WRITER_TLS[@]}"
log_reaches 300
safe=$(revision)
sleep 2
destroy() { on_host "$1" "systemctl kill -s KILL $UNIT; systemctl stop $UNIT; rm -r $DATA/member"; }
destroying=()
for host in h1 h2 h3; do
  destroy "$host" &
  destroying+=($!)
done
wait "${destroying[@]}"
# It cannot read its keys back.
stop_writer load 3
run_expect 0 quorate restore -to-time=latest -bump-revision=0 -accept=users-go-back -auto-approve
restored=$(revision)
assert_at_most "$safe" "$restored" "the revision of two seconds before the end"
as_root get '' --from-key --keys-only | sort -u >"$WORK/restored"
lost=$(awk -v last="$restored" '$2 <= last { print $1 }' "$WORK/acknowledged" | sort | comm -23 - "$WORK/restored")
assert_empty "$lost" "lost keys"
echo "note: $(awk -v last="$restored" '$2 > last' "$WORK/acknowledged" | wc -l) writes are missing, of $(awk -v safe="$safe" '$2 > safe' "$WORK/acknowledged" | wc -l) in the last two seconds"

log "with authentication"
log_reaches "$restored" 2
as_root user add "root:$QUORATE_VAR_etcd_password" && as_root user grant-role root root && as_root auth enable
login=(--user "root:$QUORATE_VAR_etcd_password")
wait_for 120 "a base with the user" has_ranges '.[1].bases | length > 1'
as_root put /app/key value
before=$(revision)
as_root del /app/key
run_expect 0 quorate restart -auto-approve
log_reaches "$(revision)" 2
as_root compact "$(revision)"
"$TESTS/lab/power" h1 off
wait_for 60 "the others have a leader" as_root put /other value
run_expect 0 quorate restore -prefix=/app/ "-to-revision=$before" -auto-approve
assert_eq "$(as_root get /app/key --print-value-only)" value "the restored key"
run_expect 0 quorate backup
log_reaches "$(revision)" 2
stop_service
