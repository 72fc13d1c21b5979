#!/usr/bin/env bash
# Drift on real members. An unchanged cluster has no findings, and each manual change is reported with the declared and
# the actual value. Also covers the reports for CI and Prometheus. A check changes nothing on the hosts.
# suite: default
. "$(dirname "$0")/../../../prelude.sh"

RELEASE=3.5.37
drift() { run_expect "$1" quorate drift -var "release=$RELEASE" "${@:2}"; }

hosts() { find "$SPEC/members" \( -name data -o -name log \) -prune -o -printf '%p %y %m %s %T@ %l\n' | sort; }

# found CHECK...: checks for exactly these findings, in sorted order. The output stays in $WORK/OUT.
found() {
  drift 2 -json
  assert_eq "$(json "$WORK/OUT" '[.drift.findings[] | .check + (if .member then "=" + .member else "" end)] | sort | join(" ")')" "$*" "findings"
}
finding_field() { json "$WORK/OUT" ".drift.findings[] | select(.check == \"$1\") | .$2" | sed -n 1p; }

none() {
  local before
  before=$(hosts)
  drift 0
  drift 0 -json
  assert_eq "$(json "$WORK/OUT" '[.type, .format, .count] | @csv')" '"drift",1,0' "drift -json"
  # Every check could run, including the one that needs the release, which is cached. There is no backup yet.
  assert_eq "$(json "$WORK/OUT" '.drift.checks[] | select(.outcome != "holds") | .check' | xargs)" "restore-possible" "checks that did not pass"
  assert_at_most 60 "$(json "$WORK/OUT" '.drift.checks | length')" "checks"
  assert_eq "$(hosts)" "$before" "files on the hosts"
}

binaries() {
  cp -p "$SPEC/members/m2/etcd" "$WORK/right"
  cp "$("$TESTS/fixtures/get" 3.6.18)/etcd" "$WORK/other"
  mv "$WORK/other" "$SPEC/members/m2/etcd"
  found binary-on-disk=m2
  assert_contains "$(finding_field binary-on-disk found)" "3.6.18"
  assert_contains "$(finding_field binary-on-disk declared)" "3.5.37"
  # The right version, but not the released binary.
  cp "$WORK/right" "$SPEC/members/m2/etcd.new"
  printf x >>"$SPEC/members/m2/etcd.new"
  mv "$SPEC/members/m2/etcd.new" "$SPEC/members/m2/etcd"
  found binary-of-release=m2 binary-on-disk=m2
  assert_contains "$(finding_field binary-of-release declared)" "etcd 3.5.37, sha256"
  mv "$WORK/right" "$SPEC/members/m2/etcd"
  drift 0
}

versions() {
  RELEASE=3.6.18
  found version-as-declared=m1 version-as-declared=m2 version-as-declared=m3
  assert_eq "$(finding_field version-as-declared declared) $(finding_field version-as-declared found)" "3.6.18 3.5.37" "declared and found"
  drift 2
  RELEASE=3.5.37
}

settings() {
  drift 2 -json -var 'settings={"snapshot-count":"5000"}'
  assert_eq "$(json "$WORK/OUT" '[.drift.findings[] | .check, .declared, .found] | unique | join(" | ")')" \
    'settings-as-declared | snapshot-count = "5000" | snapshot-count is not set' "settings"
  echo --snapshot-count=5000 >>"$SPEC/members/m1/args"
  found next-start=m1
  assert_contains "$(finding_field next-start found)" "snapshot-count=5000"
  sed -i '$s/.*/--force-new-cluster/' "$SPEC/members/m1/args"
  found next-start=m1 no-forced-cluster=m1
  sed -i '$s/.*/--debug/' "$SPEC/members/m1/args"
  found options-at-next-start=m1
  assert_eq "$(finding_field options-at-next-start subject)" option-removed "the planner's rule"
  sed -i '$d' "$SPEC/members/m1/args"
  drift 0
}

# Options that the spec does not declare are compared with the last approved baseline.
by_hand() {
  stop_manually m1
  echo --snapshot-count=99999 >>"$SPEC/members/m1/args"
  start_manually m1
  wait_for 30 "m1 responds" responds m1
  wait_for 30 "this is the only finding" found_alone options-unchanged=m1
  found options-unchanged=m1
  assert_contains "$(finding_field options-unchanged declared)" "snapshot-count"
  assert_eq "$(finding_field options-unchanged found)" 'snapshot-count = "99999"' "the found value"
  run_expect 0 quorate apply -auto-approve -var release=3.5.37
  found options-unchanged=m1
  run_expect 0 quorate apply -refresh-only -auto-approve -var release=3.5.37
  assert_contains "$OUT" 'snapshot-count = "99999"'
  drift 0
}
found_alone() { quorate drift -json -var release=3.5.37 >"$WORK/OUT" || [[ $(json "$WORK/OUT" '.drift.findings | length') == 1 ]]; }

member_added() { etcdctl3 member add m4 --peer-urls=http://127.0.0.1:1 >"$WORK/added"; }
members() {
  local id
  # etcd adds a member only after all members have been connected for 5 seconds.
  wait_for 60 "etcd accepts a new member" member_added
  id=$(sed -n 's/^Member *\([0-9a-f]*\) added.*/\1/p' "$WORK/added")
  found member-started
  assert_contains "$(finding_field member-started found)" "$id"
  etcdctl3 member remove "$id" >/dev/null
  drift 0
  stop_manually m3
  found member-running=m3
  assert_eq "$(finding_field member-running severity)" critical "severity"
  reports
  start_manually m3
  wait_for 30 "m3 responds" responds m3
  wait_for 30 "no drift" quorate drift -var release=3.5.37
}

# Runs while m3 is down.
reports() {
  drift 2 -markdown "-junit=$WORK/drift.xml" "-prometheus=$WORK/drift.prom"
  assert_contains "$OUT" "| critical | m3 on this machine | member-running |"
  python3 - "$WORK/drift.xml" <<'PY' || fail "the JUnit report"
import sys, xml.etree.ElementTree as tree
suite = tree.parse(sys.argv[1]).getroot()
cases = suite.findall('./testsuite/testcase')
failed = [(case.get('classname'), case.get('name')) for case in cases if case.find('failure') is not None]
assert failed == [('test.m3', 'member-running')], failed
assert int(suite.get('tests')) == len(cases) and suite.get('failures') == '1', suite.attrib
assert len(suite.findall('.//skipped')) == int(suite.get('skipped')) > 5, suite.attrib
PY
  assert_eq "$(stat -c %a "$WORK/drift.prom")" 644 "mode of the metrics file"
  # Both reports record an invalid spec. Otherwise they would keep showing the previous result.
  run_expect 1 quorate drift -var nosuch=1 "-junit=$WORK/broken.xml" "-prometheus=$WORK/broken.prom"
  assert_contains "$(cat "$WORK/broken.prom")" 'quorate_drift_up{cluster="test"} 0'
  assert_contains "$(cat "$WORK/broken.xml")" 'errors="1"'
  for line in 'quorate_drift_up{cluster="test"} 1' 'quorate_drift_findings{cluster="test",severity="critical"} 1' \
    'quorate_drift_finding{cluster="test",check="member-running",severity="critical",member="m3"} 1'; do
    grep -qxF "$line" "$WORK/drift.prom" || fail "no line $line in $(cat "$WORK/drift.prom")"
  done
}

backups_and_certificates() {
  add_to_cluster 'drift {\n    backup = "1h"\n  }'
  found backup-recent
  run_expect 0 quorate backup -var release=3.5.37
  drift 0
  local manifest
  manifest=$(echo "$SPEC"/.quorate/backups/*/manifest.json)
  jq '.taken_at = "2026-01-02T03:04:05Z"' "$manifest" >"$WORK/manifest"
  cat "$WORK/manifest" >"$manifest"
  (cd "${manifest%/*}" && sha256sum manifest.json >manifest.json.sha256)
  found backup-recent
  assert_contains "$(finding_field backup-recent found)" "2026-01-02T03:04:05Z"
  sed -i 's/    backup = "1h"/    backup = "soon"/' "$SPEC/cluster.hcl"
  run_expect 1 quorate drift -var release=3.5.37
  assert_contains "$ERR" "soon"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
use_process_spec drift
without_backup_block
apply 3.5.37
for part in none binaries versions settings by_hand members backups_and_certificates; do
  log "$part"
  "$part"
done
