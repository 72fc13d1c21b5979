#!/usr/bin/env bash
# Tests on-demand backups and plans that are saved, shown and applied. Runs the upgrades of both etcd guides from saved
# plans.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

# Takes a backup, and sets $MANIFEST to its manifest.
backup_now() {
  local version=$1 dir
  run_expect 0 quorate backup -json -var "release=$version"
  dir=$(jq -r 'select(.type == "backup") | .backup.dir' "$WORK/OUT")
  assert_matches_schema "$dir/manifest.json"
  MANIFEST=$(cat "$dir/manifest.json")
  BACKUP=$dir
  assert_contains "$(jq -r 'select(.type == "backup") | .backup.checks[]' "$WORK/OUT")" "test restore"
  assert_no_output "backup files that others can read" find "$dir" -perm /077
}

backups_of_3_1() {
  local revision
  backup_now 3.1.20
  revision=$(etcdctl3 endpoint status -w json | jq -s '[.[][].Status.header.revision] | min')
  assert_file "$BACKUP/snapshot.db"
  assert_eq "$(jq '[.. | .revision? // empty] | max' <<<"$MANIFEST")" "$revision" "revision in the manifest"
  # Check it with etcd's own tool too.
  assert_eq "$(ETCDCTL_API=3 "$("$TESTS/fixtures/get" 3.2.32)/etcdctl" snapshot status -w json "$BACKUP/snapshot.db" |
    jq .revision)" "$revision" "revision in the snapshot"
  # The cluster also has v2 keys, so the backup has two parts.
  assert_file "$BACKUP/v2.tar.gz"
  # The text output gives the location.
  run_expect 0 quorate backup -var release=3.1.20
  assert_contains "$OUT" "$SPEC/.quorate/backups/"
}

backups_of_2_1() {
  backup_now 2.1.1
  assert_file "$BACKUP/v2.tar.gz"
  assert_no_file "$BACKUP/snapshot.db"
  # 2.x listens only on TCP, so quorate itself relays into its network namespace.
  if unshare -rn true 2>/dev/null; then
    assert_contains "$(jq -r '.checks[].result' <<<"$MANIFEST")" "restored in an isolated network"
  fi
}

# Prints the plan's output up to its summary line.
the_plan() { sed '/^Plan: /q' "$WORK/OUT"; }

# json_of STATUS TYPE ARGS...: checks a command's JSON type. run_expect validates it against the schema.
json_of() {
  local status=$1 type=$2
  shift 2
  run_expect "$status" quorate "$@" -json
  assert_eq "$(jq -r .type "$WORK/OUT" | sort -u | grep -cxF -- "$type")" 1 "$* -json writes a $type"
}

# all_json VERSION: checks the JSON of every read-only command, after an upgrade to VERSION.
all_json() {
  local var=release=$1 run
  json_of 0 runs runs -var "$var"
  run=$(jq -r '.runs[-1].id' "$WORK/OUT")
  json_of 0 run runs show "$run" -var "$var"
  json_of 0 report report -var "$var"
  json_of 0 status status -var "$var"
  json_of 0 plan plan -var "$var"
  json_of 1 rollback-choices rollback -var "$var"
  json_of 0 plan plan -rollback -points -var "$var"
  json_of 0 backups backup list -var "$var"
  json_of 0 backup-verify backup verify all -var "$var"
  json_of 0 backup-prune backup prune -dry-run -var "$var"
  json_of 0 clean clean -dry-run -var "$var"
  json_of 0 unlock unlock -var "$var"
  json_of 0 diagnostics validate -var "$var"
  json_of 1 diagnostics validate -var release=3.2
  json_of 1 error runs show nothing-like-it -var "$var"
  run_expect 0 "$QUORATE" explain -json
  run_expect 0 "$QUORATE" version -json
}

# by_saved_plan NAME TO: plan -out, show, show -json, apply FILE.
by_saved_plan() {
  local name=$1 to=$2 saved=$WORK/$1.plan before
  before=$(running)
  run_expect 2 quorate plan -detailed-exitcode -var "release=$to" "-out=$saved"
  assert_matches_schema "$saved"
  the_plan >"$WORK/planned"
  # `show` needs only the plan file, not the spec's variables or directory.
  run_expect 0 "$QUORATE" show -verbose "$saved"
  diff <(the_plan) "$WORK/planned" || fail "show differs from plan"
  run_expect 0 "$QUORATE" show -json "$saved"
  assert_eq "$(jq -r '[.type, .plan.summary.to] | join(" ")' "$WORK/OUT")" "plan $to" "show -json"
  assert_output "$before" "processes after plan and show" running
  start_writer "$name" "$(endpoints)"
  # Use -json, so that each line is validated against its schema.
  run_expect 0 quorate apply "$saved" -json
  assert_eq "$(jq -r 'select(.type == "summary") | .summary.ending.ending' "$WORK/OUT")" succeeded "apply -json"
  assert_contains "$(jq -r 'select(.type == "event") | .event.event' "$WORK/OUT")" journal
  echo "note: $to: done in $(jq 'select(.type == "summary") | .summary.took_ms' "$WORK/OUT") ms"
  all_json "$to"
  stop_writer "$name"
  assert_no_changes "$to"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 2.1.1 2.2.5 3.1.20 3.2.32
log "3.1.20: backups, then a saved plan"
use_process_spec v31
apply 3.1.20
put_data_v3
put_data_v2 "$(endpoint m1)"
backups_of_3_1
by_saved_plan v31 3.2.32
log "a hidden v2 key that is only in the WAL gets a v2 backup"
use_process_spec hidden 'settings = { snapshot-count = "20" }' 'verify = "hash"'
apply 3.2.32
for key in {1..30}; do etcdctl3 put "$key" value >/dev/null; done
wait_for 20 "a raft snapshot" compgen -G "$SPEC/members/m1/data/member/snap/*.snap"
curl -fsS -m 5 -o /dev/null -X PUT -d value=x "$(endpoint m1)/v2/keys/_coreos.com/fleet/job"
run_expect 0 quorate backup -var release=3.2.32
assert_eq "$(jq '.v2 != null' "$SPEC"/.quorate/backups/*/manifest.json)" true "the backup has the v2 store"
"$TESTS/cluster/stop" "$SPEC"
log "2.1.1: a backup, then a saved plan"
use_process_spec v21
apply 2.1.1
put_data_v2 "$(endpoint m1)"
backups_of_2_1
by_saved_plan v21 2.2.5
