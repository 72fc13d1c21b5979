#!/usr/bin/env bash
# Failures on the controller: the terminal is closed, a second signal arrives, the wall clock jumps, or disks fill up.
# Also covers a member that is slow to start. No member is left down, and a later apply finishes.
# suite: nightly
# needs: root
. "$(dirname "$0")/../../../prelude.sh"
use_support faults

all_respond() {
  local member
  for member in m1 m2 m3; do wait_for 20 "$member responds" responds "$member"; done
}
version_of() { curl -fsS -m 2 "$(endpoint "$1")/version" | text_field etcdserver; }
version_counts() { for member in m1 m2 m3; do version_of "$member"; done | sort | uniq -c | xargs; }

# Runs in 40 columns without color, and closes the terminal while the first member is being stopped.
the_terminal_closes() {
  local line LC_ALL=C.UTF-8
  run_expect 129 env NO_COLOR=1 "$TESTS/tools/lost-terminal" 40 '\[5/[0-9]' \
    "$QUORATE" -chdir="$SPEC" apply -auto-approve -var release=3.2.32
  JOURNAL=$(journal)
  assert_eq "$(jq -r 'select(.entry == "run-ended") | [.ending.ending, .ending.signal] | join(" ")' "$JOURNAL")" \
    "interrupted SIGHUP" "the run's outcome"
  all_respond
  # Drop cursor movements. Only the plan is checked, because redrawn progress lines are padded. A word that is longer
  # than a line is not broken.
  sed 's/\x1b\[[0-9;?]*[ABCDGHJKlh]/\n/g' "$WORK/OUT" >"$WORK/drawn"
  assert_no_match "color despite NO_COLOR" -m 1 $'\x1b' "$WORK/drawn"
  while IFS= read -r line; do
    [[ ${#line} -le 40 || $line =~ [^\ ]{20} ]] || fail "wider than 40 columns: $line"
  done < <(sed '/^Plan: /q' "$WORK/drawn")
}

# A second signal stops the run immediately, and the state of each member is reported.
asked_to_stop_twice() {
  local ours
  begin 3.2.32 -var soak=1m
  suspend_at intent stop
  ours=$(current_member)
  kill -INT "$CONTROLLER"
  resume
  wait_for 10 "the first signal is noticed" grep -q '"stop-requested"' "$JOURNAL"
  # By the time the signal is noticed, the run may have got as far as the start.
  kill -TERM "$CONTROLLER"
  ended 143 "aborted by a second SIGTERM" " apply -var release=3.2.32" "runs show $(basename "$(dirname "$JOURNAL")")"
  grep -qE "^ *$ours (is down|was |is up)" "$WORK/apply" || fail "no status for $ours in: $(tail -n 8 "$WORK/apply")"
  for member in m1 m2 m3; do
    [[ $member == "$ours" ]] || grep -qE "^ *$member (was not stopped by this run|is up)" "$WORK/apply" ||
      fail "no status for $member in: $(tail -n 8 "$WORK/apply")"
  done
  assert_no_output "the run's last line" jq -r 'select(.entry == "run-ended") | .entry' "$JOURNAL"
}

# The clock jumps three hours forward, then five hours back, while a member is being upgraded.
the_clock_jumps() {
  cc -O1 -shared -fPIC -o "$WORK/wall_clock.so" "$TESTS/tools/wall_clock.c"
  echo 0 >"$WORK/jumps"
  CONTROLLER_ENV=("LD_PRELOAD=$WORK/wall_clock.so" "JUMPS=$WORK/jumps")
  begin 3.2.32
  CONTROLLER_ENV=()
  wait_for 60 "a stop" at intent stop 1
  echo 10800 >"$WORK/jumps"
  wait_for 60 "a start" at outcome start 1
  echo -7200 >"$WORK/jumps"
  ended 0 "Done in"
  # Check that the jumps took effect: the journal's timestamps go backward.
  jq -s -e '[.[].at] as $at | any(range(1; $at | length); $at[.] < $at[. - 1])' "$JOURNAL" >/dev/null ||
    fail "the clock did not jump"
  assert_eq "$(jq -s '[.[].seq] == [range(1; length + 1)]' "$JOURNAL")" true "journal sequence numbers"
  # No wait depended on the wall clock. The soak is one second, and every wait has a timeout.
  assert_at_most "$(jq -s '[.[].waited_ms // 0] | max' "$JOURNAL")" 60000 "longest wait"
  quorate runs -var release=3.2.32 >"$WORK/runs"
  assert_eq "$(version_counts)" "3 3.2.32" "versions"
}

# The backup disk and the release store run out of space.
full_disks() {
  local before
  before=$(running)
  mkdir "$WORK/small"
  mount -t tmpfs -o size=100m,mode=700 quorate-test "$WORK/small"
  on_exit umount "$WORK/small"
  sed -i.kept "s|^    verify = var.verify|    to = \"$WORK/small/backups\"\n    verify = var.verify|" "$SPEC/cluster.hcl"
  # The disk fills up after planning.
  run_expect 2 quorate plan -detailed-exitcode -var release=3.2.32 "-out=$WORK/roomy"
  head -c 102336K /dev/zero >"$WORK/small/fill"
  run_expect 1 quorate apply "$WORK/roomy"
  JOURNAL=$(journal)
  assert_contains "$OUT$ERR" "No space left on device"
  assert_no_output "members stopped without a backup" stopped_members
  assert_no_output "files left by the failed backup" find "$WORK/small" -type f ! -name fill
  # A disk that is already full is refused up front, also by `backup`.
  run_expect 1 quorate backup -var release=3.1.20
  assert_contains "$OUT$ERR" disk-here
  run_expect 1 quorate plan -var release=3.2.32
  assert_contains "$OUT$ERR" disk-here
  mv "$SPEC/cluster.hcl.kept" "$SPEC/cluster.hcl"
  # The store fills up after planning.
  rm -rf "$SPEC/members/.quorate"
  mkdir "$SPEC/members/.quorate"
  mount -t tmpfs -o size=140m,mode=755 quorate-test "$SPEC/members/.quorate"
  run_expect 2 quorate plan -detailed-exitcode -var release=3.2.32 "-out=$WORK/saved"
  head -c 130M /dev/zero >"$SPEC/members/.quorate/fill"
  run_expect 1 quorate apply "$WORK/saved"
  assert_contains "$OUT$ERR" "No space left on device"
  assert_no_output "partly transferred files" find "$SPEC/members/.quorate" -name '*part*' -o -name 'etcd'
  # A store that is already full is refused by the plan.
  run_expect 1 quorate plan -var release=3.2.32
  assert_contains "$OUT$ERR" disk-store
  umount "$SPEC/members/.quorate"
  assert_eq "$(running)" "$before" "processes after full disks"
}

# A member that takes ten seconds to start is waited for, and the wait is reported.
a_long_start() {
  local member pid
  begin 3.2.32 -var hold_before=no-return
  suspend_at intent start
  member=$(current_member)
  resume
  until pid=$(pid_of "$member") && [[ -n $pid ]] && kill -STOP "$pid"; do :; done
  wait_for 60 "the wait is reported" grep -qE "waiting 1[0-9] s .* for: .*$member" "$WORK/apply"
  kill -CONT "$pid"
  ended 0 "Paused after"
  assert_no_output "rolled-back members" rolled_back_members
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
use_process_spec controller 'verify = "hash"'
apply 3.1.20
put_data_v3
head -c 300000 /dev/urandom | base64 -w0 | etcdctl3 put data/random >/dev/null
start_writer controller "$(endpoints)"
log "full disks"
full_disks
log "the terminal is closed"
the_terminal_closes
log "a slow start"
a_long_start
log "two signals"
asked_to_stop_twice
log "the clock jumps"
the_clock_jumps
stop_writer controller
