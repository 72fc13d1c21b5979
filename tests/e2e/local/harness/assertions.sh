#!/usr/bin/env bash
# Each assertion passes when it should, and fails both when its claim is false and when its probe fails. The lint finds
# the forms that cannot tell these apart.
# suite: default
. "$(dirname "$0")/../../../prelude.sh"

unreachable() { return 255; }
fails_after_output() { echo a && return 1; }
first_host_fails() { for probe in unreachable true; do "$probe"; done; }
broken_pipeline() { unreachable | sort; }
export -f unreachable fails_after_output first_host_fails broken_pipeline
cd "$WORK"
echo a >file

# Each case runs as a script of its own, and no assertion takes part in the verdict.
while read -r expected code; do
  status=0
  printf '. %q\n%s\n' "$TESTS/lib.sh" "$code" >case.sh
  output=$(bash case.sh 2>&1 </dev/null) || status=$?
  case $expected:$status:$output in
    passes:0:* | fails:1:*"FAILED at"* | false:[1-9]*:*) ;;
    *) echo "expected '$expected', got exit $status: $code: $output" && exit 1 ;;
  esac
done <<'CASES'
passes assert_eq a a
fails  assert_eq a b
fails  assert_eq a '*'
fails  assert_eq "$(unreachable)" ""
fails  assert_eq "$(unreachable)" "$(unreachable)"
fails  assert_eq "$(unreachable) $(unreachable)" "$(unreachable) $(unreachable)"
passes assert_ne a b what
fails  assert_ne a a what
fails  assert_ne "$(unreachable)" a what
fails  assert_ne a "$(unreachable)" what
passes assert_empty "" what
fails  assert_empty a what
false  found=$(broken_pipeline); assert_empty "$found" what
passes assert_at_most 9 10 what
passes assert_at_most -1.5 -1.5 what
fails  assert_at_most 10 9.5 what
fails  assert_at_most "$(unreachable)" 1 what
fails  assert_at_most 1 null what
passes assert_contains $'a\n  b' 'a b'
fails  assert_contains a b
fails  assert_contains a "$(unreachable)"
passes assert_not_contains a b
fails  assert_not_contains $'a\n  b' 'a b'
fails  assert_not_contains "$(unreachable)" a
passes assert_file file
fails  assert_file missing
passes assert_no_file missing
fails  assert_no_file file
fails  assert_no_file "$(unreachable)"
passes assert_output a what cat file
fails  assert_output b what cat file
fails  assert_output a what fails_after_output
passes assert_no_output what true
fails  assert_no_output what cat file
fails  assert_no_output what unreachable
fails  assert_no_output what first_host_fails
fails  assert_no_output what broken_pipeline
fails  assert_no_output what unreachable || true
fails  assert_no_output true
false  assert_no_output what true; false; true
passes assert_not_printed --b cat file
fails  assert_not_printed 'a|b' cat file
fails  assert_not_printed b fails_after_output
fails  assert_not_printed '(' cat file
passes assert_all_changed $'b\nab' what cat file
fails  assert_all_changed $'b\na' what cat file
fails  assert_all_changed b what true
fails  assert_all_changed "" what cat file
fails  assert_all_changed b what fails_after_output
passes assert_fails '1|2' what false
fails  assert_fails 1 what true
fails  assert_fails 1 what no_such_command
fails  assert_fails '25|55' what unreachable
passes assert_no_match what b file
fails  assert_no_match what a <file
fails  assert_no_match what b file missing
passes run_expect 1 fails_after_output; assert_fails 1 what false; assert_no_output what true; [[ $OUT == a ]]
fails  run_expect 1 unreachable
passes wait_for 0 what exits_with 1 false
fails  wait_for 0 what exits_with 1 unreachable
passes prints_nothing true
false  prints_nothing cat file
false  prints_nothing unreachable
passes matching b file
false  matching b missing
CASES

log "the lint"
while read -r status code; do
  log "$code"
  echo "$code" >new.sh
  run_expect "$status" "$TESTS/tools/check-assertions" new.sh
done <<'CASES'
1 assert_eq "$(probe)" "" what
1 assert_empty "$(probe)" what
1 assert_eq "$(probe | wc -l)" 0 what
1 assert_eq "$(probe | grep -c a || true)" 0
1 (($(probe | wc -l) == 0)) || fail what
1 [[ -z $(probe) ]] || fail what
1 [[ $(probe) != "$before" ]] || fail what
1 ! on_host h1 test -e file || fail what
1 for host in h1 h2; do ! probe "$host"; done
1 ! probe
1 if probe | grep a; then fail what; fi
1 probe && fail what
1 on_host h1 "! journalctl | grep secret"
1 run_expect 1 on_host h1 "ls dir | grep secret"
1 found=$(grep -r secret dir || true)
0 # ! probe || fail what
0 assert_empty "$found" what
0 assert_eq "$(probe | wc -l)" 10 what
0 [[ ! -s file ]] || fail what
0 ! is_mounted || unmount
CASES
run_expect 1 "$TESTS/tools/check-assertions" missing
