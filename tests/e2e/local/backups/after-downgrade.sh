#!/usr/bin/env bash
# A downgrade ends with a backup that the older version can restore. Without that one, `drift` asks for a new backup.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support members recover

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
use_members_spec down 3.5.37 'allow_downtime = true'
declare_members m1
apply 3.6.18
ctl m1 put key saved >/dev/null
run_expect 0 quorate apply -auto-approve
run_expect 0 quorate drift

mv "$SPEC"/.quorate/backups/*-after "$WORK/"
run_expect 2 quorate drift
assert_contains "$OUT" restore-possible
assert_not_contains "$OUT" "declare a version"
mv "$WORK"/*-after "$SPEC/.quorate/backups/"

ctl m1 put key changed >/dev/null
run_expect 0 quorate restore -auto-approve -bump-revision=1000 latest
assert_output saved "the restored key" ctl m1 get key --print-value-only
