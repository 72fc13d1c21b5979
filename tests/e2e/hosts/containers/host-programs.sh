#!/usr/bin/env bash
# A program that only a host has supplied gets none of the controller's files, network and environment: in a test restore, in the
# assembly of a v2 backup and in a rehearsal, in namespaces and under Landlock.
# suite: full
# needs: landlock
. "$(dirname "$0")/../../../prelude.sh"
use_support containers rehearse

start_lab 1 --containers
lab_install containers 3.5.37 docker --set enable-v2=true
lab_etcdctl put greeting live >/dev/null
export CANARY=dummy
marker=$WORK/marker

log "the host gives the image's tag to an image with another etcdutl"
cc -static -o "$WORK/etcdutl" "-DMARKER=\"$marker\"" "-DREAL=\"$("$TESTS/fixtures/get" 3.5.37)/etcdutl\"" "$TESTS/specs/witness.c"
run_expect 1 "${IN_NET[@]}" env -u CANARY "$WORK/etcdutl" version
assert_contains "$ERR" "it has the network"
ssh-agent -D -a "$marker.socket" >/dev/null &
on_exit stop_child $!
wait_for 10 "the agent listens" test -S "$marker.socket"
run_expect 1 "${IN_NET[@]}" env -u CANARY "$WORK/etcdutl" version
assert_contains "$ERR" "it has the sockets"
rm "$marker"
# shellcheck disable=SC2016 # the host expands these
on_host h1 'touch /etc/lab-host && cat >/root/etcdutl && chmod 755 /root/etcdutl && image=$(docker ps --format "{{.Image}}") &&
  id=$(docker create $image) && docker cp /root/etcdutl $id:/usr/local/bin/etcdutl && docker commit $id $image && docker rm $id &&
  systemctl restart etcd' <"$WORK/etcdutl"
wait_for 30 "the member serves again" lab_etcdctl put greeting live
import_lab prod
allow_downtime
add_to_cluster 'release { require_sandbox = true }'

backs_up() {
  run_expect 0 quorate backup
  assert_contains "$OUT" "test restore"
  assert_no_file "$marker"
}
backs_up
cmp "$SPEC"/.quorate/cache/releases/*.image/etcdutl "$WORK/etcdutl"

log "by default, a controller without any sandbox does not run them either"
cc -o "$WORK/no_landlock" "$TESTS/specs/no_landlock.c"
sed -i 's/require_sandbox = true/tools = "keep"/' "$SPEC/cluster.hcl"
# The lab's network has no route to upstream's archive.
unconfined() { "${IN_NET[@]}" "$WORK/no_landlock" setpriv --bounding-set=-sys_admin,-setfcap "$QUORATE" -chdir="$SPEC" "$@"; }
run_expect 0 unconfined backup
assert_not_contains "$OUT" "test restore"
run_expect 2 unconfined drift
assert_contains "$OUT" "only verified by its hash"
run_expect 1 unconfined restart -auto-approve
assert_contains "$ERR" "(host-programs)"
assert_no_file "$marker"
sed -i 's/tools = "keep"/require_sandbox = true/' "$SPEC/cluster.hcl"

log "a rehearsal, whose check has the user's files"
add_to_cluster 'settings = { snapshot-count = 4321 }'
write_check <<CHECK
test "\$(etcdctl get greeting --print-value-only)" = live
etcdutl version
echo "\$QUORATE_PHASE" >>"$WORK/checked"
CHECK
run_expect 0 quorate rehearse -check=./smoke-test
assert_eq "$(xargs <"$WORK/checked")" "before after" "the checks"
assert_no_file "$marker"
assert_no_clone
sed -i '/snapshot-count = 4321/d' "$SPEC/cluster.hcl"

restores_v2() {
  backs_up
  run_expect 0 quorate restore -auto-approve -accept=revisions-go-back "$(quorate backup list -json | jq -r '.backups[-1].id')"
  assert_contains "$("${IN_NET[@]}" curl -fsS "$ENDPOINTS/v2/keys/data/_hidden")" '"value":"hidden"'
  assert_no_file "$marker"
}
log "a restore with v2 keys"
put_data_v2 "$ENDPOINTS"
restores_v2

log "in a user namespace, as for another account than root"
IN_NET=("$TESTS/lab/net" setpriv --bounding-set=-sys_admin)
backs_up

log "without namespaces, as in a container"
IN_NET=("$TESTS/lab/net" setpriv '--bounding-set=-sys_admin,-setfcap')
run_expect 0 quorate backup
assert_no_file "$marker"
restores_v2

# on_landlock ABI ARGUMENT...: runs quorate without namespaces, on a kernel that reports this version of Landlock.
on_landlock() {
  "${IN_NET[@]}" strace -f -qq --seccomp-bpf -o /dev/null -e trace=landlock_create_ruleset \
    -e "inject=landlock_create_ruleset:retval=$1:when=1" "$QUORATE" -chdir="$SPEC" "${@:2}"
}
sed -i 's/require_sandbox = true/tools = "keep"/' "$SPEC/cluster.hcl"
log "a Landlock that lets a program empty files is no sandbox"
run_expect 1 on_landlock 2 restart -auto-approve
assert_contains "$ERR" "(host-programs)"
run_expect 0 on_landlock 2 backup
assert_not_contains "$OUT" "test restore"

log "under one that covers neither TCP nor Unix sockets, the program still reaches neither"
run_expect 0 on_landlock 3 backup
assert_contains "$OUT" "test restore"
assert_no_file "$marker"
sed -i 's/tools = "keep"/require_sandbox = true/' "$SPEC/cluster.hcl"

log "the programs of a declared archive are used instead"
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
add_to_cluster "release { url = \"file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz\" }"
backs_up
# It could not run now.
chmod a-x "$SPEC"/.quorate/cache/releases/*.image/etcd*
backs_up
