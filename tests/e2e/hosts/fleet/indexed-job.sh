#!/usr/bin/env bash
# Runs examples/fleet on a one-node Kubernetes: the Indexed Job sweeps two real clusters and one that is down, stores its
# results in S3, and `drift -collect` merges them. The image is a release's, with this build of quorate.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support fleet s3

IMAGE=$(sed -n 's/^ *image: //p' "$REPO/examples/fleet/job.yaml")
start_lab 3 --containers
lab_install kubernetes 3.5.37
lab_etcd 3.5.37 --hosts h2
lab_etcd 3.5.37 --hosts h3

log "the image"
run_expect 0 "$REPO/.ci/package" --out "$WORK/dist" --binary "$QUORATE" image
gzip -dc "$WORK"/dist/*.tar.gz | on_host h1 ctr -n k8s.io images import -
on_host h1 ctr -n k8s.io images tag "localhost/quorate:${IMAGE##*:}" "$IMAGE"

log "the store, which pods reach through a relay on the lab's bridge"
start_s3
"$TESTS/lab/expose" "${S3_PORTS[0]}" &
on_exit stop_child $!

log "the Job, as the example's README starts it"
SPEC=$WORK/fleet
cp -r "$REPO/examples/fleet" "$SPEC"
printf '%s\n' cluster,env,wave,member,address one,test,1,h2,10.77.0.12 two,prod,2,h3,10.77.0.13 down,prod,2,bridge,10.77.0.1 >"$SPEC/inventory.csv"
sed -i "s/min_members = 3/min_members = 1/" "$SPEC/cluster.hcl"
cp "$LAB_DIR/id_deploy" "$SPEC/id_ed25519"
cp "$LAB_DIR/known_hosts" "$SPEC/"
export QUORATE_VAR_backup_key=age1g4hzlj454gmuuadq800sk8ugpx04lc0x7a8pszjrnq7u5a872cyqdg0cca
printf '%s\n' AWS_ACCESS_KEY_ID=dummy AWS_SECRET_ACCESS_KEY=dummy-secret AWS_EC2_METADATA_DISABLED=true \
  "QUORATE_VAR_backup_key=$QUORATE_VAR_backup_key" \
  "QUORATE_VAR_s3_endpoint=http://10.77.0.1:${S3_PORTS[0]}" >"$SPEC/s3.env"
tar -C "$WORK" -c fleet | on_host h1 tar -C /root -x
grep '^kubectl ' "$SPEC/README.md" | on_host h1 'cd /root/fleet && sh -e'
job() { on_host h1 kubectl get job quorate-sweep -o json | jq -er "$1"; }
job_ended() { job '.status.conditions[]? | select(.type == "Complete" or .type == "Failed")' || { sleep 2 && false; }; }
wait_for 120 "the Job has ended" job_ended
on_host h1 kubectl logs -l job-name=quorate-sweep --tail=-1 --prefix

export QUORATE_VAR_s3_endpoint=$S3_ENDPOINT
run_expect 1 fleet drift -collect -json
assert_eq "$(outcomes)" "down=failed one=no-drift two=no-drift"
assert_eq "$(jq -c 'select(.type == "fleet") | .shards' "$WORK/OUT")" \
  "{\"count\":4,\"missing\":[],\"sweep\":\"$(job .metadata.uid)\"}"
[[ $(job .status.failedIndexes) == [0-3] ]] || fail "only the shard of the cluster that is down should fail: $(job .status)"

log "a shard whose result is lost"
for key in $(s3_keys quorate | grep sweeps/); do
  if s3 "quorate/$key" | grep -q '"cluster":"one"'; then s3 "quorate/$key" -X DELETE; fi
done
run_expect 1 fleet drift -collect
assert_row one "missing +unknown +shard [0-3]/4 is missing: it has stored no result"
assert_contains "$OUT" "3 of 4 shards reported"
