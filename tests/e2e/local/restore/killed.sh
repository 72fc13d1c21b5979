#!/usr/bin/env bash
# Kills quorate with SIGKILL after every line of a restore's journal, and runs it again. The restore must finish, every member must
# match the backup, and members with old data must never serve together with restored ones. Other commands are refused in the
# meantime. A v2 backup is tested at a few lines, which QUORATE_TEST_SEED chooses.
# suite: nightly at_every_line
# suite: nightly started_by_hand
# suite: nightly v2_at_some_lines
. "$(dirname "$0")/../../../prelude.sh"
use_support restore
accept revisions-go-back

RANDOM=${QUORATE_TEST_SEED:-1}

# killed_at LINE VERSION [PATTERN]: sends SIGKILL once the journal has LINE such lines. Fails if the run finished first.
killed_at() {
  local status=0 before
  before=$(journals)
  in_background restore -auto-approve -var "release=$2" "$BACKUP"
  [[ $(journals) -gt $before ]] || fail "restore started no run: $(tail "$WORK/run")"
  journal_reaches "$RUN" "$1" "${3:-}"
  kill -9 "$RUN" 2>/dev/null || true
  wait "$RUN" 2>/dev/null || status=$?
  [[ $status == 137 || $status == 0 ]] || fail "restore exited with $status: $(tail "$WORK/run")"
  wait_for 60 "the host scripts have exited" scripts_exited
  [[ $status == 137 ]]
}

has_marker() { compgen -G "$SPEC/members/*/data.quorate-replacing" >/dev/null; }

# Checks that all serving members belong to one cluster, either the old one or the restored one.
never_mixed() {
  local member ids=()
  for member in m1 m2 m3; do
    if responds "$member" >/dev/null 2>&1; then ids+=("$("$1" "$member" 2>/dev/null || true)"); fi
  done
  [[ ${#ids[@]} -lt 2 ]] || assert_eq "$(printf '%s\n' "${ids[@]}" | sort -u | wc -l)" 1 "clusters serving at once: ${ids[*]}"
}

others_are_refused() {
  has_marker || return 0
  run_expect 1 quorate plan -var "release=$1"
  assert_contains "$OUT$ERR" "replacement-under-way"
  assert_contains "$OUT$ERR" "-chdir=$SPEC restore"
  run_expect 1 quorate apply -auto-approve -var "release=$1"
  run_expect 1 quorate rollback -auto-approve -var "release=$1"
  refused_while=$((refused_while + 1))
}

# why_needed VERSION: prints why the backup is still needed, with the run records hidden.
why_needed() {
  mv "$SPEC/.quorate/runs" "$WORK/runs-away"
  run_expect 0 quorate backup list -json -var "release=$1"
  [[ ! -e $SPEC/.quorate/runs ]] || fail "backup list created the runs directory"
  mv "$WORK/runs-away" "$SPEC/.quorate/runs"
  json "$WORK/OUT" ".backups[] | select(.id == \"$BACKUP\") | .needed"
}

at_every_line() {
  local line v3 killed=0
  refused_while=0
  use_process_spec killed
  apply 3.2.32
  put_data_v3
  v3=$(own_v3 m1)
  backup_now 3.2.32
  # shellcheck disable=SC2034 # for write_after
  for ((line = 2; ; line++)); do
    write_after_v3
    killed_at "$line" 3.2.32 || break
    killed=$((killed + 1))
    echo "killed after: $(tail -n 1 "$(journal)" | cut -c1-160)"
    never_mixed cluster_id3
    others_are_refused 3.2.32
    [[ $killed -gt 1 ]] || assert_contains "$(why_needed 3.2.32)" "started a restore from it"
    restore 3.2.32
    assert_matches_backup "$v3" -
  done
  [[ $killed -ge 4 ]] || fail "killed only $killed times"
  [[ $refused_while -ge 2 ]] || fail "other commands were refused only $refused_while times"
  echo "note: killed $killed times"
  assert_matches_backup "$v3" -
  assert_eq "$(why_needed 3.2.32)" null "why the backup is needed after its restore"
}

# Members are started manually in the middle of a restore. Those that already have the restored data keep it. If they
# are a quorum but not all members, they may have accepted writes, which are discarded only on explicit request.
started_by_hand() {
  local replaced
  for replaced in 2 3; do
    by_hand_after "$replaced"
    "$TESTS/cluster/stop" "$SPEC"
  done
}
by_hand_after() {
  local v3 id member have_it from_scratch=()
  use_process_spec "byhand$1"
  apply 3.1.20
  put_data_v3
  v3=$(own_v3 m1)
  backup_now 3.1.20
  write_after_v3
  # A backup that was given by path is found by its id when the restore is resumed.
  id=$BACKUP BACKUP=$WORK/moved-$1
  mv "$BACKUP_DIR" "$BACKUP"
  # The two cases kill it after the marker files are written: before and after the last member's data is replaced.
  killed_at "$1" 3.1.20 "$(entry_of outcome replace-data)" || fail "the run finished before it was killed"
  BACKUP=$id
  # The run may have got past that line before it was killed.
  have_it=$(find "$SPEC"/members/m? -maxdepth 1 -name 'data.quorate-replaced-*' | wc -l)
  for member in m1 m2 m3; do
    [[ -n $(pid_of "$member") ]] || start_manually "$member"
  done
  never_mixed cluster_id3
  echo "note: $have_it of 3 members have the restored data"
  if [[ $have_it == 2 ]]; then
    run_expect 1 quorate restore -auto-approve -var release=3.1.20 "$BACKUP"
    assert_contains "$ERR" "served-meanwhile"
    from_scratch=(-from-scratch)
  fi
  restore 3.1.20 "${from_scratch[@]}"
  for member in m1 m2 m3; do
    assert_eq "$(head -n 1 "$SPEC/members/$member/pid")" "$(pid_of "$member")" "the pid file of $member"
  done
  assert_matches_backup "$v3" -
}

v2_at_some_lines() {
  local line v2
  use_process_spec v2killed
  apply 2.2.5
  put_data_v2 "$(endpoint m1)"
  v2=$(own_v2 m1)
  backup_now 2.2.5
  for line in $((RANDOM % 6 + 4)) $((RANDOM % 8 + 12)) $((RANDOM % 8 + 22)); do
    write_after_v2
    if killed_at "$line" 2.2.5; then
      echo "killed after: $(tail -n 1 "$(journal)" | cut -c1-160)"
      never_mixed cluster_id
      restore 2.2.5
    fi
    assert_matches_backup - "$v2"
  done
}

"$TESTS/fixtures/release-dir" "$RELEASES" 2.2.5 3.1.20 3.2.32
"$1"
