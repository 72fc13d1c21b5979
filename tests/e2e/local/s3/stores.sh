#!/usr/bin/env bash
# Tests, without a cluster, how stores differ: Object Lock, checksums, ETags and rate limits. Also resets connections
# while the lock is written. `backup prune` takes, renews and releases the lock.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support s3

backups() { quorate backup list -json | jq -r '"\(.count) complete, \(.broken | length) broken"'; }
assert_unlocked() { assert_eq "$(s3 "$S3_BUCKET/team/locks/test")" "{}" "the lock"; }

object_lock() {
  s3 'vault?object-lock=' -X PUT --data-binary '<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>
    <Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>'
  tar -C "$SPEC" -xzf "$TESTS/compat/28efd354/state.tar.gz"
  faults 'require-checksum ^PUT'
  AWS_REQUEST_CHECKSUM_CALCULATION=when_required run_expect 1 quorate state migrate
  assert_contains "$ERR" "unset it otherwise"
  faults 'require-checksum ^PUT'
  run_expect 0 quorate state migrate
  assert_faults
  assert_eq "$(requests '[.[] | select(.path | test("\\?uploads")) | .headers["x-amz-checksum-algorithm"]] | unique[]')" \
    SHA256 "the checksum of multipart uploads"
  rm -r "$SPEC/.quorate"
}

retained_backups() {
  local before removable
  before=$(s3_keys vault | grep backups/)
  removable=$(quorate backup prune -dry-run -json -var keep=1 | jq '.prune.removed | length')
  ((removable > 0)) || fail "there is nothing to prune"
  faults 'retain ^DELETE .*/backups/.*/(manifest|snapshot|v2)'
  run_expect 0 quorate backup prune -json -var keep=1
  assert_eq "$(json "$WORK/OUT" '.prune.removed | length')" 0 "removed backups"
  assert_eq "$(json "$WORK/OUT" '[.prune.kept[] | select(.needed | test("does not allow"))] | length')" "$removable" "retained"
  assert_eq "$(s3_keys vault | grep backups/)" "$before" "the objects"
  run_expect 0 quorate backup verify all
  # Half a backup is neither complete nor broken.
  faults 'retain ^DELETE .*/snapshot.db'
  run_expect 0 quorate backup prune -json -var keep=1
  assert_eq "$(json "$WORK/OUT" '.prune.removed | length')" "$removable" "removed backups"
  assert_eq "$(backups)" "$((4 - removable)) complete, 0 broken" "backups"
}

no_checksums() {
  faults reject-checksum
  run_expect 1 quorate backup prune
  assert_contains "$ERR" AWS_REQUEST_CHECKSUM_CALCULATION=when_required
  AWS_REQUEST_CHECKSUM_CALCULATION=WHEN_REQUIRED run_expect 0 quorate backup prune
}

etag_forms() {
  faults quoted-etag
  run_expect 0 quorate backup prune
  assert_faults
  faults unquoted-etag
  run_expect 0 quorate backup prune
  assert_faults unquoted-etag
  assert_unlocked
}

rate_limit() {
  faults 'once-a-second ^PUT'
  run_expect 0 quorate backup prune
  assert_contains "$(requests '[.[] | select(.fault) | .path] | unique[]')" /locks/test
  assert_unlocked
}

# Each fault hits the next write of the lock: two while it is taken, and two while it is renewed.
resets() {
  local lock='^PUT .*/locks/'
  faults {reset,lose-reply,pass,reset,lose-reply}" $lock" 'lose-reply ^PUT .*/probes/'
  run_expect 0 quorate backup prune
  assert_faults lose-reply lose-reply lose-reply pass reset reset
  assert_unlocked
  # Otherwise the lock would be extended without a new ETag, and a run that had seen it expire could still take it.
  assert_eq "$(requests '[.[] | select(.method == "PUT" and (.path | test("/locks/")))] | group_by(.sha256) |
    map([.[].headers["if-match"]] | unique | length) | max')" 1 "versions of the lock that one content was to replace"
}

start_s3
start_relay
use_process_spec stores 'release = "3.5.37"'
s3 vault -X PUT -H 'x-amz-bucket-object-lock-enabled: true'
S3_BUCKET=vault
S3_ENDPOINT=$RELAY use_s3_state
for scenario in object_lock retained_backups no_checksums etag_forms rate_limit resets; do
  log "$scenario"
  "$scenario"
done
