#!/usr/bin/env bash
# Imports a TLS cluster by its URL, and uses every command that needs only etcd's API, as docs/how-to/external.md shows. The
# commands that stop members are refused.
# suite: default
# needs: namespaces
. "$(dirname "$0")/../../../prelude.sh"
use_support containers rebuild follow

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
start_cluster live 3.5.37 --tls
ENDPOINTS=$(<"$WORK/live/endpoints") pki=$WORK/live/pki
first=${ENDPOINTS%%,*}
CURL_TLS=(--cacert "$pki/ca.crt" --cert "$pki/client.crt" --key "$pki/client.key")
pids() { cut -d' ' -f2 "$WORK/live/members" | xargs ps -o pid=,lstart= -p; }
as_user() {
  run_expect "$1" env -C "$SPEC" "$QUORATE" "${@:2}"
  printf '%s\n' "$OUT" "$ERR" >>"$WORK/printed"
}
new_spec() { SPEC=$WORK/$1 && mkdir "$SPEC"; }
wait_for 20 "the cluster version is set" lab_cluster_version_is 3.5
lab_etcdctl put /app/config original >/dev/null
before=$(pids)

log "import"
new_spec api
run_expect 1 quorate import -external "$first"
assert_contains "$ERR" "-cacert"
as_user 0 import "-cacert=$pki/ca.crt" "-cert=$pki/client.crt" "-key=$pki/client.key" \
  "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz" "$first"
assert_contains "$(<"$SPEC/cluster.hcl")" 'runtime "external" {}'
assert_eq "$(grep -c client_url "$SPEC/cluster.hcl")" 3 members
run_expect 0 env "ETCDCTL_ENDPOINTS=$ENDPOINTS" "ETCDCTL_CACERT=$pki/ca.crt" "ETCDCTL_CERT=$pki/client.crt" \
  "ETCDCTL_KEY=$pki/client.key" "$QUORATE" import -out=-
assert_eq "$(grep client_url <<<"$OUT")" "$(grep client_url "$SPEC/cluster.hcl")" "members from etcdctl's variables"

log "checks, backups, keys and defrag"
as_user 0 status
as_user 0 drift
run_expect 0 quorate drift -json
doctor_reports
run_expect 0 quorate backup
run_expect 0 quorate backup verify all
backup=$(quorate backup list -json | jq -r '.backups[-1].id')
lab_etcdctl del /app/config >/dev/null
run_expect 0 quorate restore -prefix=/app/ -auto-approve "$backup"
assert_eq "$(lab_etcdctl get --print-value-only /app/config)" original "the restored key"
head -c 1000000 /dev/zero | tr '\0' x | lab_etcdctl put large >/dev/null
lab_etcdctl del large >/dev/null
lab_etcdctl compact --physical "$(lab_etcdctl get x -w json | jq .header.revision)" >/dev/null
run_expect 0 quorate defrag -auto-approve
assert_at_most "$(lab_etcdctl endpoint status -w json | jq '[.[].Status.dbSize] | max')" 500000 "the largest database"

log "whatever stops a member is refused"
for command in restart "restore $backup" recover rollback destroy "apply -replace=m1"; do
  # shellcheck disable=SC2086 # a command and its argument
  run_expect 1 quorate $command -auto-approve
  assert_contains "$OUT$ERR" runtime-external
done
declare_version 3.6.18
as_user 1 plan
assert_contains "$OUT$ERR" "quorate rehearse"
run_expect 0 quorate rehearse
assert_contains "$OUT" 3.6.18
declare_version 3.5.37
assert_eq "$(pids)" "$before" "the members' processes"

log "the token of k3s is out of reach without SSH"
lab_etcdctl put /registry/namespaces/default namespace
lab_etcdctl put /bootstrap/0123456789ab encrypted
cp -a "$SPEC" "$WORK/k3s"
SPEC=$WORK/k3s
run_expect 0 quorate backup
run_expect 0 quorate drift
assert_contains "$OUT" "restore-possible"
include_keys
run_expect 1 quorate validate
assert_contains "$ERR" "include_keys"
SPEC=$WORK/api

log "one endpoint"
sed -i "s|runtime \"external\" {}|runtime \"external\" { endpoint = \"${ENDPOINTS##*,}\" }|" "$SPEC/cluster.hcl"
as_user 0 status
run_expect 0 quorate drift
doctor_reports
run_expect 0 quorate backup
run_expect 1 quorate defrag -auto-approve
assert_contains "$OUT$ERR" client_url
start_service follower -follow
lab_etcdctl put /app/config later >/dev/null
log_reaches "$(lab_etcdctl get x -w json | jq .header.revision)"
stop_service

log "a member is down"
"$TESTS/cluster/member" "$WORK/live" m1 stop
names_m1() { { quorate status -json || true; } | jq -e '.status.causes[0] | .kind == "unreachable" and .members == ["m1"]'; }
wait_for 20 "the endpoint shows it" names_m1
sed -i 's|runtime "external" {.*|runtime "external" {}|' "$SPEC/cluster.hcl"
names_m1 >/dev/null
as_user 2 status
assert_not_contains "$OUT" "quorate apply"
run_expect 1 quorate defrag -auto-approve

log "only a member that is down is removed"
sed -i '/member "m[12]"/a state = "absent"' "$SPEC/cluster.hcl"
run_expect 1 quorate apply -auto-approve
assert_contains "$OUT$ERR" "(runtime-external)"
sed -i '/member "m2"/{n;d}' "$SPEC/cluster.hcl"
run_expect 0 quorate apply -auto-approve
assert_eq "$(ENDPOINTS=${ENDPOINTS#*,} lab_etcdctl member list | wc -l)" 2 members
run_expect 0 quorate plan -detailed-exitcode
run_expect 0 quorate drift

[[ -z ${QUORATE_PRINTED:-} ]] || cp "$WORK/printed" "$QUORATE_PRINTED"
assert_pages_show "$WORK/printed" external
