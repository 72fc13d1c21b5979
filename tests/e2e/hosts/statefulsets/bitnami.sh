#!/usr/bin/env bash
# Repairs and upgrades a Helm release with the traits of Bitnami's charts, and then moves it to an image without a shell.
# tests/charts/run does that with the real charts.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers statefulset charts

script_starts() { on_host h1 "cat /volumes/$SET-*/script-starts" | wc -l; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.33 3.5.37
start_kubernetes 3.6.18
allow_changes
install_own_chart app 3.5.33 --set-string takesSnapshots=yes
load_own_image 3.5.37 r0
write_to_pods start_writer load

log "a member that the hook has removed before the import, and whose script hangs"
on_host h1 touch /volumes/app-2/waits
kubectl delete pod app-2
wait_for 90 "its container runs" kubectl exec app-2 -- rm /bitnami/etcd/waits
IMPORT_STATUS=2 import_statefulset app
wait_for_cause removed app-2 app-2
template=$(set_field .spec.template)
run_expect 0 quorate apply -replace=app-2 -auto-approve
assert_settled 3 3.5.33

log "a healthy member is replaced, and its script does not run"
starts=$(script_starts)
run_expect 0 quorate apply -replace=app-1 -auto-approve
assert_eq "$(script_starts)" "$starts" "starts by the script"
assert_eq "$(set_field .spec.template)" "$template" "the template"
assert_not_contains "$(kubectl logs app-1)" hush

log "an upgrade to a tag with another revision, which Helm then follows"
upgrade_as_named 3.5.37
stop_writer load

log "a restore"
restore_under_load 3.5.37
write_to_pods start_writer load

log "a move is killed, and reverted"
template=$(set_field .spec.template)
declare_image "$UPSTREAM:\${version}-0"
run_expect 1 quorate apply -auto-approve
assert_contains "$ERR" -accept=chart-snapshots-end
assert_eq "$(set_field .spec.template)" "$template" "the template"
accept chart-snapshots-end
kill_at "$(entry_of outcome start)" 0 apply
assert_contains "$(pod_images)" "$UPSTREAM"
declare_no_image
run_expect 0 quorate apply -auto-approve
assert_settled 3 3.5.37
assert_eq "$(set_field .spec.template)" "$template" "the template"

log "a move to an image in which etcd does not start is rolled back"
mkdir "$WORK/nothing"
"$TESTS/fixtures/add-layer" "$("$TESTS/fixtures/image" 3.5.37)" "$WORK/broken.tar" 10.77.0.1:5000/broken:3.5.37 "$WORK/nothing" \
  '{"Env": ["PATH=/usr/local/bin", "ETCD_LOG_OUTPUTS=/missing/log"]}'
"$TESTS/lab/load-image" h1 containerd "$WORK/broken.tar"
declare_image "10.77.0.1:5000/broken:\${version}"
run_expect 1 quorate apply -auto-approve
assert_contains "$OUT$ERR" /missing/log
declare_no_image
assert_settled 3 3.5.37
assert_eq "$(set_field .spec.template)" "$template" "the template"

log "a move is killed while a member is stopped, and finished"
helm get manifest app >"$WORK/manifest.yaml"
declare_image "$UPSTREAM:\${version}-0"
kill_at "$(entry_of outcome stop)" 0 apply
declare_no_image
leave_bitnami 3 3.5.37
patched=$(sed -n '/^apiVersion: apps/,$p' "$WORK/manifest.yaml" | kubectl patch --local -f - -o json -p "$(<"$(written_file patch.yaml)")")
shape='.spec.template.spec.containers[0] | [.image, .command, .lifecycle, .readinessProbe, .securityContext, ([.env[].name] | sort)]'
assert_eq "$(jq -c "$shape" <<<"$patched")" "$(set_field "$shape")" "the patched manifest"

log "the values follow a later upgrade"
declare_version 3.6.18
run_expect 0 quorate apply -auto-approve
keep_with_helm 3 3.6.18 values.yaml
stop_writer load
