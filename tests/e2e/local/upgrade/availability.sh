#!/usr/bin/env bash
# Availability during an upgrade. Reads continue through every member, are drawn on a terminal, and are reported in the
# summary, the JSON and the report. A stall that exceeds the spec's limit ends the run with no member down, and the next
# apply continues.
# suite: nightly
# shellcheck disable=SC2016 # backticks in expected messages
. "$(dirname "$0")/../../../prelude.sh"

# declare_rollout LINE...: sets the extra lines in the rollout block.
declare_rollout() {
  sed -i '/^  rollout {/,/^  }/ { /# watched/d }' "$SPEC/cluster.hcl"
  local line
  for line in "$@"; do sed -i "s/^  rollout {/&\n    $line # watched/" "$SPEC/cluster.hcl"; done
}

# of_journal FILTER: runs jq over all lines of the newest journal.
of_journal() { jq -rs "$1" "$(journal)"; }

# On a terminal: a live line for each member, redrawn, and the summary after it.
an_upgrade_shows_responses_on_a_terminal() {
  local output command
  printf -v command 'stty rows 50 cols 100; exec env TERM=xterm %q -chdir=%q apply -auto-approve -var release=3.2.32' "$QUORATE" "$SPEC"
  script -qec "$command" "$WORK/screen" >/dev/null </dev/null || fail "apply on a terminal: $(tail -n 30 "$WORK/screen")"
  # Strip the escape codes.
  output=$(sed 's/\x1b\[[0-9;?]*[A-Za-z]//g' "$WORK/screen" | tr '\r' '\n')
  local member
  for member in m1 m2 m3; do
    grep -qE "^ +$member  .* responds in [0-9]" <<<"$output" || fail "no live line of $member on the terminal"
  done
  grep -qE '^  clients +[0-9,]+ reads through 3 members' <<<"$output" || fail "no availability statistics in the summary"
  assert_contains "$output" "longest cluster-wide stall"
}

# The run has statistics for each step, each member and the whole run. Reading the probe key does not create it.
the_run_has_its_figures() {
  local whole
  whole=$(of_journal 'map(select(.entry == "availability" and .step == null))[0].answers')
  assert_eq "$(jq -r '.members | keys | join(" ")' <<<"$whole")" "m1 m2 m3" "members"
  jq -e '[.members[] | .tries > 5 and .errors < .tries and .p50_ms > 0] | all' <<<"$whole" >/dev/null || fail "statistics: $whole"
  jq -e '.strip.members | map_values(contains(".")) | all' <<<"$whole" >/dev/null || fail "strip: $whole"
  assert_eq "$(of_journal 'map(select(.entry == "availability")) | last | .step')" null "the last entry covers the whole run"
  [[ $(of_journal 'map(select(.entry == "availability" and .step != null)) | length') -ge 3 ]] || fail "too few per-step statistics"
  grep -q '<h2>Client availability</h2>' "$(dirname "$(journal)")/report.html" || fail "no availability statistics in the report"
  assert_no_output "the probe key after reads" etcdctl3 get quorate-availability
}

# Freezes the other members while the first is being upgraded, so no member responds until the run detects the stall.
a_long_stall_ends_the_run_with_no_member_down() {
  declare_rollout 'slo { max_stall = "600ms" }'
  in_background apply -auto-approve -var release=3.3.27
  journal_reaches "$RUN" 1 "$(entry_of outcome start)"
  local member first
  first=$(of_journal 'map(select(.entry == "intent" and .effect.operation.type == "start"))[0].effect.member')
  for member in m1 m2 m3; do
    if [[ $member != "$first" ]]; then
      frozen+=("$(pid_of "$member")")
    fi
  done
  kill -STOP "${frozen[@]}"
  journal_reaches "$RUN" 1 '"entry":"stall-too-long"'
  kill -CONT "${frozen[@]}"
  run_ended 1
  local output
  output=$(collapse_whitespace "$(cat "$WORK/run")")
  assert_contains "$output" "no member responded for"
  assert_contains "$output" "apply -var release=3.3.27 which continues with the remaining steps"
  assert_contains "$output" "quorate -chdir=$SPEC rollback"
  assert_eq "$(running | wc -l)" 3 "running members"
  assert_eq "$(of_journal 'map(select(.entry == "intent" and .effect.operation.type == "stop")) | length')" 1 "stopped members"
}
frozen=()

# read_through MEMBER: a linearizable read. On 3.2, a read that was in flight when the leader was lost blocks later
# reads for seconds.
read_through() {
  ETCDCTL_API=3 "$("$TESTS/fixtures/get" 3.2.32)/etcdctl" --endpoints "$(endpoint "$1")" get data/1
}
revision() { etcdctl3 get data/1 -w json | jq .header.revision; }

# Continues the upgrade with write probes. The probe key exists during the run and is removed afterward.
write_probes_leave_no_key() {
  declare_rollout 'availability = "write"' 'availability_rate = 10' 'slo { max_stall = "30s" }'
  local before after member
  for member in m1 m2 m3; do wait_for 40 "a read through $member, which was frozen" read_through "$member"; done
  before=$(revision)
  run_expect 0 quorate apply -json -auto-approve -var release=3.3.27
  assert_matches_schema "$WORK/OUT"
  after=$(revision)
  jq -se 'map(select(.type == "summary"))[0].summary.availability | .probe == "write" and .cluster.tries > 20' "$WORK/OUT" >/dev/null ||
    fail "writes: $(tail -c 2000 "$WORK/OUT")"
  [[ $after -gt $((before + 10)) ]] || fail "nothing was written: revision $before, then $after"
  assert_no_output "the probe key after the run" etcdctl3 get quorate-availability
}

# 2.x holds an election when the leader, the last member, is stopped. That takes longer than the limit set here.
an_election_that_takes_too_long_ends_the_run_safely() {
  declare_rollout 'slo { max_stall = "600ms" }'
  run_expect 1 quorate apply -auto-approve -var release=2.2.5
  local output
  output=$(collapse_whitespace "$OUT$ERR")
  assert_contains "$output" "no member responded for"
  assert_contains "$output" "max_stall"
  assert_contains "$output" 'apply -var release=2.2.5 which continues with the remaining steps'
  assert_contains "$output" "quorate -chdir=$SPEC rollback"
  assert_eq "$(of_journal 'map(select(.entry == "stall-too-long")) | length')" 1 "stalls in the journal"
  assert_eq "$(running | wc -l)" 3 "running members"
  for member in m1 m2 m3; do
    curl -fsS -m 5 "$(endpoint "$member")/v2/keys/data?quorum=true" >/dev/null || fail "$member is not serving"
  done
}

apply_continues_with_a_higher_limit() {
  declare_rollout 'slo { max_stall = "30s" }'
  # Only the cluster version is left, and it changes automatically.
  run_expect 0 quorate apply -auto-approve -var release=2.2.5
  at_version 2.2.5
}

"$TESTS/fixtures/release-dir" "$RELEASES" 2.1.1 2.2.5 3.1.20 3.2.32 3.3.27
use_process_spec terminal 'verify = "hash"'
apply 3.1.20
put_data_v3
log "3.1.20 -> 3.2.32 on a terminal"
an_upgrade_shows_responses_on_a_terminal
the_run_has_its_figures
log "3.2.32 -> 3.3.27 with frozen members, then with write probes"
a_long_stall_ends_the_run_with_no_member_down
write_probes_leave_no_key
log "2.1.1 -> 2.2.5 with a stall limit"
use_process_spec elections 'verify = "hash"'
apply 2.1.1
put_data_v2 "$(endpoint m1)"
an_election_that_takes_too_long_ends_the_run_safely
apply_continues_with_a_higher_limit
