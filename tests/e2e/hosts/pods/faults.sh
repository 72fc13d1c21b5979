#!/usr/bin/env bash
# Upgrades three static pods from a registry, through unusable images, an image that does not start, a killed run and a rollback.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support pods

start_lab 3 --containers
lab_install static-pods 3.5.37 --set snapshot-count=100 --cgroup-driver cgroupfs
import_pods h1
start_writer pods "$ENDPOINTS" --api v3 "${WRITER_TLS[@]}"
pids() { each_lab_host pod_pid; }
before=$(pids)
old=$("$TESTS/fixtures/get" 3.5.37) new=$("$TESTS/fixtures/get" 3.6.18)

# This etcd passes every check, and exits as a member. The checks run without root, so every account can read the real one.
mkdir "$WORK/bad"
real=/opt/real-etcd
cc -O1 -static -DEVERYWHERE=0 -DHANGS=0 '-DWHERE="/var/lib/etcd"' "-DREAL=\"$real\"" -o "$WORK/bad/etcd" "$TESTS/specs/bad_etcd.c"
for host in h1 h2 h3; do on_host "$host" "cat >$real && chmod 755 $real" <"$new/etcd"; done
"$TESTS/fixtures/make-image" "$WORK/bad.tar" "$IMAGE:3.6.18-bad" "$WORK/bad/etcd" "$new"/etcd{ctl,utl}
"$TESTS/fixtures/make-image" "$WORK/mislabeled.tar" "$IMAGE:3.6.18-mislabeled" "$old"/etcd{,ctl}
"$TESTS/lab/registry" "$WORK/bad.tar" "$WORK/mislabeled.tar"

log "a missing tag and a wrong version are refused"
declare_version 3.6.18
run_expect 1 quorate apply -auto-approve
assert_contains "$OUT$ERR" release-available
assert_contains "$OUT$ERR" "$IMAGE:3.6.18-0"
declare_in_cluster "release { image = \"$IMAGE:\${version}-mislabeled\" }"
run_expect 1 quorate apply -auto-approve
assert_contains "$OUT$ERR" "contains etcd 3.5.37, not 3.6.18"
assert_eq "$(pids)" "$before" "processes after the refusals"

log "a member whose image does not come up is rolled back"
sed -i 's/-mislabeled/-bad/' "$SPEC/cluster.hcl"
# This etcd cannot do a test restore, because the controller's sandbox does not have the real one.
declare_in_cluster 'backup { verify = "hash" }'
run_expect 1 quorate apply -auto-approve
assert_contains "$OUT$ERR" "this disk does not please me"
for host in h1 h2 h3; do assert_pod "$host" 3.5.37; done
lab_at_version 3.5.37

log "a run that is killed while a manifest is moved out resumes"
"$TESTS/lab/registry" 3.6.18
sed -i -e 's/-bad/-0/' -e '/verify = "hash"/d' -e 's/^  rollout {$/&\n    hold_before = "no-return"/' "$SPEC/cluster.hcl"
in_background apply -auto-approve
journal_reaches "$RUN" 1 "$(entry_of intent stop)"
is_parked() { for host in h1 h2 h3; do on_host "$host" test -e "$PARKED" && return; done; }
kill -STOP "$RUN"
until is_parked; do kill -CONT "$RUN" && sleep 0.1 && kill -STOP "$RUN"; done
kill -9 "$RUN"
wait "$RUN" 2>/dev/null || true
run_expect 0 quorate apply -auto-approve
assert_contains "$OUT" Paused

log "rollback returns to the old image"
run_expect 0 quorate rollback -auto-approve
for host in h1 h2 h3; do assert_pod "$host" 3.5.37; done
lab_at_version 3.5.37

sed -i /hold_before/d "$SPEC/cluster.hcl"
change apply
for host in h1 h2 h3; do assert_pod "$host" 3.6.18; done
lab_at_version 3.6.18
stop_writer pods
