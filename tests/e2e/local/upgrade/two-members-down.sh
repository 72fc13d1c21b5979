#!/usr/bin/env bash
# Two of three members are down, so one started alone would never get a quorum. Apply starts both at once on their
# current binaries, and no upgrade starts before that.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

# Prints the leader according to the v2 API.
leader() {
  local member
  for member in m1 m2 m3; do
    if curl -fsS -m 2 "$(endpoint "$member")/v2/stats/self" | grep -q StateLeader; then echo "$member"; fi
  done
}
has_one_leader() { [[ $(leader | wc -l) == 1 ]]; }

# two_down VERSION: kills every member but the leader, which still claims to lead (briefly, or forever in old versions).
# Without the v2 API, kills every member but m3. Sets $UP to the survivor and $DOWN to the others.
two_down() {
  local member
  UP=m3
  if [[ $1 != 3.5.* ]]; then
    wait_for 20 "one leader" has_one_leader
    UP=$(leader)
  fi
  mapfile -t DOWN < <(printf '%s\n' m1 m2 m3 | grep -vx "$UP")
  for member in "${DOWN[@]}"; do stop_manually "$member" KILL; done
}

# starts_both VERSION: checks that the plan starts both members and names no leader.
starts_both() {
  run_expect 2 quorate plan -detailed-exitcode -var "release=$1" -json
  assert_eq "$(jq -r '.plan.steps // [.plan.rungs[].steps[]] | .[0].action | .type + " " + (.members | join(" "))' "$WORK/OUT")" \
    "start-together ${DOWN[*]}" "the first step"
  assert_eq "$(jq -r '.plan.summary.leader' "$WORK/OUT")" null "the leader of a cluster without quorum"
  run_expect 2 quorate plan -detailed-exitcode -var "release=$1"
  assert_contains "$OUT" "${DOWN[0]} and ${DOWN[1]}: all at once"
  assert_contains "$OUT" "2 members to start"
}

# With an unchanged version, apply only starts the members.
brought_up() {
  local version=$1 before
  log "$version: restarted"
  use_process_spec "up-$version" 'verify = "hash"'
  apply "$version"
  two_down "$version"
  starts_both "$version"
  run_expect 1 quorate backup -var "release=$version"
  assert_contains "$OUT$ERR" "1 of 3 voters are up; quorum is 2"
  before=$(pid_of "$UP")
  apply "$version"
  assert_eq "$(pid_of "$UP")" "$before" "the process of $UP, which was up"
  assert_eq "$(running | wc -l)" 3 "running members"
  "$TESTS/cluster/stop" "$SPEC"
}

# An upgrade starts only after the members are up again.
upgraded() {
  log "$1 -> $2: restarted, then upgraded"
  use_process_spec "rung-$1" 'verify = "hash"'
  apply "$1"
  "put_data_$3" "$(endpoint m1)"
  two_down "$1"
  starts_both "$2"
  assert_contains "$OUT" "then 1 more stage, up to $2"
  apply "$2"
  at_version "$2"
  "data_$3" "$(endpoint m1)" >/dev/null
  "$TESTS/cluster/stop" "$SPEC"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 2.1.1 2.2.5 3.1.20 3.2.32 3.5.37
for version in 3.5.37 2.2.5 3.2.32; do brought_up "$version"; done
upgraded 3.1.20 3.2.32 v3
upgraded 2.1.1 2.2.5 v2
