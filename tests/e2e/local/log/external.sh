#!/usr/bin/env bash
# Observes and follows a cluster with client certificates that another tool runs. Nothing that Quorate asks may count toward
# etcd's alert on failed requests, and the leader is never hashed. Then the cluster is lost, and `backup export` gives its
# last write to `etcdutl snapshot restore`.
# suite: full 3.6.18
# suite: nightly 3.7.5
# suite: nightly 3.5.16
# suite: nightly 3.5.37
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover follow s3

versions=("$@")
"$TESTS/tools/pki" "$WORK/pki" m:127.0.0.1
tls=(--cacert "$WORK/pki/ca.crt" --cert "$WORK/pki/client.crt" --key "$WORK/pki/client.key")
mapfile -t ports < <("$TESTS/tools/free-ports" 6)
url() { echo "https://127.0.0.1:${ports[$1]}"; }
peer_url() { echo "http://127.0.0.1:${ports[$1 + 3]}"; }
ctl() { "$BIN/etcdctl" "${tls[@]}" --endpoints "$(url 0)" "${@:2}"; }
# start_member NUMBER OPTION...
start_member() {
  "$BIN/etcd" "--name=m$1" "--listen-client-urls=$(url "$1")" "--advertise-client-urls=$(url "$1")" \
    "--listen-peer-urls=$(peer_url "$1")" "--initial-advertise-peer-urls=$(peer_url "$1")" --client-cert-auth \
    "--trusted-ca-file=$WORK/pki/ca.crt" "--cert-file=$WORK/pki/m/server.crt" "--key-file=$WORK/pki/m/server.key" "${@:2}" \
    >>"$WORK/m$1.log" 2>&1 </dev/null &
  pids+=($!)
  on_exit stop_child $!
}
stop_members() { kill -9 "${pids[@]}" && { wait "${pids[@]}" 2>/dev/null || true; } && pids=(); }
# handled NUMBER PATTERN: prints the member's counters of gRPC requests that match and are not 0.
handled() { curl -fsS "${tls[@]}" "$(url "$1")/metrics" | matching "^grpc_server_handled_total.*$2" | matching -v ' 0$'; }
# The codes of etcdHighNumberOfFailedGRPCRequests.
alerting='\(Unknown\|FailedPrecondition\|ResourceExhausted\|Internal\|Unavailable\|DataLoss\|DeadlineExceeded\)'
failed() { for n in 0 1 2; do handled "$n" "grpc_code=\"$alerting\""; done; }
observes_quietly() {
  local before
  before=$(failed)
  run_expect 0 quorate status
  run_expect 0 quorate drift
  run_expect 0 quorate backup log -live
  assert_output "$before" "failed requests" failed
}
has_checkpoint() { quorate backup verify all -json | jq -e '[.backups[].log.checkpoints] | add > 0'; }

for version in "${versions[@]}"; do
  log "$version"
  BIN=$("$TESTS/fixtures/get" "$version") SPEC=$WORK/$version pids=()
  mkdir "$SPEC"
  for n in 0 1 2; do
    start_member "$n" "--data-dir=$SPEC/data$n" "--initial-cluster=m0=$(peer_url 0),m1=$(peer_url 1),m2=$(peer_url 2)"
  done
  wait_for 60 "a write" ctl - put /key old
  cat >"$SPEC/cluster.hcl" <<HCL
cluster "test" {
  version = "$version"
  runtime "external" {}
  client {
    ca   = file("$WORK/pki/ca.crt")
    cert = file("$WORK/pki/client.crt")
    key  = file("$WORK/pki/client.key")
  }
  backup {
    verify       = "hash"
    log_interval = "100ms"
  }
  drift { ignore = ["backup-recent"] }
$(for n in 0 1 2; do printf '  member "m%s" {\n address = "127.0.0.1"\n client_url = "%s"\n}\n' "$n" "$(url "$n")"; done)
}
HCL
  wait_for 60 "the cluster has its version" quorate drift

  log "with users, but without authentication"
  ctl - user add root:secret >/dev/null
  before=$(failed)
  for n in 0 1 2; do
    if curl -fsS "${tls[@]}" "$(url "$n")/metrics" | grep -x 'etcd_server_is_leader 1' >/dev/null; then leader=$n; fi
  done
  hashed=$(handled "$leader" HashKV)
  start_service "$version" -follow
  log_reaches 2
  ctl - put /key newer >/dev/null
  wait_for 60 "a checkpoint" has_checkpoint
  assert_output "$hashed" "hashes on the leader" handled "$leader" HashKV
  assert_output "$before" "failed requests" failed
  observes_quietly

  log "with authentication by certificate"
  ctl - user add etcd-client --no-password >/dev/null
  for user in root etcd-client; do ctl - user grant-role "$user" root >/dev/null; done
  ctl - auth enable >/dev/null 2>&1
  observes_quietly

  log "the cluster is lost"
  ctl - put /key last >/dev/null
  log_reaches 4
  stop_service
  stop_members
  run_expect 1 quorate restore -to-time=latest -auto-approve
  assert_contains "$OUT$ERR" "backup export -to-time=latest -out=etcd.db"
  run_expect 0 quorate backup export -to-time=latest "-out=$SPEC/etcd.db" -json
  assert_eq "$(json "$WORK/OUT" 'select(.export).export | "\(.revision) \(.sha256)"') $(stat -c %a "$SPEC/etcd.db")" \
    "4 $(sha256sum <"$SPEC/etcd.db" | cut -d' ' -f1) 600" "the revision, digest and mode"
  run_expect 1 quorate backup export -to-revision=3 "-out=$SPEC/etcd.db"
  assert_contains "$ERR" "it already exists"
  "$("$TESTS/fixtures/get" "${version/3.5.16/3.5.37}")/etcdutl" snapshot restore "$SPEC/etcd.db" "--data-dir=$SPEC/restored" --name=m0 \
    "--initial-cluster=m0=$(peer_url 0)" "--initial-advertise-peer-urls=$(peer_url 0)" >/dev/null 2>&1
  start_member 0 "--data-dir=$SPEC/restored"
  wait_for 60 "a read" ctl - get /key
  assert_eq "$(ctl - get /key --print-value-only) $(ctl - get /key --rev=3 --print-value-only)" "last newer" "the values"
  stop_members
done
