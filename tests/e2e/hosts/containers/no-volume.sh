#!/usr/bin/env bash
# A member whose data is on no volume is imported and backed up, but never restarted.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support containers

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 1 --containers
lab_install containers 3.5.37 bare-docker
image=$(on_host h1 "docker inspect --format '{{.Config.Image}}' etcd")
on_host h1 "docker rm -f etcd && rm -r $DATA && docker run -d --name etcd --network host $image /usr/local/bin/etcd --name h1 --data-dir /inside \
  --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls $ENDPOINTS"
wait_for 60 "the member serves" lab_etcdctl put kept value
pids=$(on_host h1 pgrep -x etcd)

SPEC=$WORK/spec
mkdir "$SPEC"
run_expect 2 quorate import "-ssh-config=$LAB_DIR/ssh_config" h1
assert_contains "$OUT$ERR" "docker cp"
run_expect 0 quorate backup
run_expect 0 grep -rq kept "$SPEC/.quorate/backups"

grep -q 'rollout {' "$SPEC/cluster.hcl" || add_to_cluster 'rollout {\n  }'
allow_downtime
run_expect 1 quorate restart -auto-approve
assert_contains "$OUT$ERR" container-replaceable
assert_eq "$(on_host h1 pgrep -x etcd)" "$pids" "the process"
run_expect 1 quorate prepare-stop h1
assert_contains "$OUT$ERR" container-replaceable

log "a stopped container still has the data"
on_host h1 docker stop etcd
run_expect 2 quorate status
assert_contains "$OUT" "start it again"
assert_not_contains "$OUT" "new cluster"
