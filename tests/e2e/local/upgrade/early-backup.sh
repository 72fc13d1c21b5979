#!/usr/bin/env bash
# A small backup is taken while the release is staged. It is stored only in its own step, and taken again if staging was slow.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

hidden_manifest() { compgen -G "$SPEC/.quorate/backups/.*.part/manifest.json"; }

# Starts an upgrade, and waits until it has a backup although its staging cannot end.
begin_upgrade() {
  rm -f "$WORK/gate"
  in_background apply -auto-approve -var release=3.6.18
  wait_for 20 "a backup during the staging" hidden_manifest
}

BAD_VERSION=3.6.18 BAD_BESIDE=3.5.37 bad_release "$RELEASES" EVERYWHERE=0 HANGS=0 "GATE=\"$WORK/gate\""
use_process_spec early 'soak = "0s"' 'keep = 1'
apply 3.5.37
run_expect 0 quorate backup -var release=3.5.37
before=$(ls -A "$SPEC/.quorate/backups")

log "a run that ends before the backup's step leaves the store as it was"
begin_upgrade
kill -INT "$RUN"
journal_reaches "$RUN" 1 stop-requested
touch "$WORK/gate"
run_ended 130
assert_eq "$(ls -A "$SPEC/.quorate/backups")" "$before" "the backups"

log "the backup has what was written during a slow staging"
begin_upgrade
revision=$(etcdctl3 put late value -w json | jq .header.revision)
sleep 6
touch "$WORK/gate"
# This release cannot run a member, so the run ends soon after the backup.
run_ended 1
backup=$(json "$(journal)" 'select(.entry == "outcome" and .effect.effect == "backup").result.detail.dir')
run_expect 0 "$("$TESTS/fixtures/get" 3.6.18)/etcdutl" snapshot status -w json "$backup/snapshot.db"
assert_at_most "$revision" "$(jq .revision <<<"$OUT")" "the late write's revision"
