# shellcheck shell=bash
# The assertions, which tests/lib.sh sources. e2e/local/harness/assertions.sh tests them.
#
# Bash discards the exit status of "$(command)" in an argument, so a command that fails looks like one that found nothing.
# The assertions on values therefore reject an empty one. To check that something is absent, pass the command itself.

# assert_eq ACTUAL EXPECTED [WHAT]
assert_eq() {
  [[ $2 == *[![:space:]]* ]] || fail "${3:-assert_eq}: the expected value is empty. If it may be, use assert_output"
  [[ $1 == "$2" ]] || fail "${3:-values differ}: expected '$2', got '$1'"
}
# assert_ne ACTUAL OTHER PROBLEM
assert_ne() {
  [[ -n $1 && -n $2 ]] || fail "$3: cannot compare '$1' with '$2', because one is empty"
  [[ $1 != "$2" ]] || fail "$3: both values are '$1'"
}
# assert_empty "$VARIABLE" WHAT: for the output of a pipeline. Its assignment ends the script if the pipeline fails.
assert_empty() { [[ -z $1 ]] || fail "$2: expected nothing, got '$1'"; }
# assert_at_most NUMBER LIMIT WHAT: accepts decimals.
assert_at_most() {
  local number='^ *-?[0-9]+([.][0-9]+)?$'
  [[ $1 =~ $number && $2 =~ $number ]] || fail "$3: '$1' and '$2' must be numbers"
  awk -v a="$1" -v b="$2" 'BEGIN { exit !(a <= b) }' || fail "$3: $1 exceeds the limit of $2"
}

# Collapses whitespace, because output may wrap between any two words.
collapse_whitespace() { tr -s ' \n' ' ' <<<"$1"; }
# has_text TEXT PART: ignores line wrapping, which depends on path lengths that vary between runs.
has_text() { [[ $1 == *"$2"* || $(collapse_whitespace "$1") == *"$2"* ]]; }
assert_contains() {
  [[ -n $2 ]] || fail "the text to search for is empty"
  has_text "$1" "$2" || fail "'$2' not found in: $1"
}
assert_not_contains() {
  [[ $1 == *[![:space:]]* ]] || fail "the text that must not contain '$2' is empty"
  ! has_text "$1" "$2" || fail "unexpected '$2' in: $1"
}

assert_file() { [[ -e $1 ]] || fail "$1 does not exist"; }
assert_no_file() {
  [[ -n $1 ]] || fail "the path is empty"
  [[ ! -e $1 && ! -L $1 ]] || fail "$1 should not exist"
}

# run_probe CMD...: stores the output of CMD in $PROBED, and fails the test if CMD or any step of it fails.
run_probe() {
  (($# > 0)) || fail "the assertion has no command"
  # `|| fail` would turn errexit off inside CMD, so that a loop over the hosts would only report the last one's status.
  local -
  set +e
  PROBED=$(
    set -e
    "$@"
  )
  local status=$?
  ((status == 0)) || fail "exit $status: $*"$'\n'"$PROBED"
}
# assert_output EXPECTED WHAT CMD...: CMD succeeds and prints EXPECTED, which may be empty.
assert_output() {
  run_probe "${@:3}"
  [[ $PROBED == "$1" ]] || fail "$2: expected '$1', got '$PROBED'"
}
# assert_no_output WHAT CMD...
assert_no_output() { assert_output "" "$@"; }
# assert_not_printed PATTERN CMD...: CMD succeeds, and prints no line that matches the extended regular expression.
assert_not_printed() {
  run_probe "${@:2}"
  assert_no_match "unexpected output of ${*:2}" -aE -e "$1" <<<"$PROBED"
}
# assert_all_changed BEFORE WHAT CMD...: CMD succeeds and prints something, but none of the lines in BEFORE.
assert_all_changed() {
  run_probe "${@:3}"
  assert_ne "$PROBED" "$1" "$2"
  assert_no_match "$2" -xF -e "$1" <<<"$PROBED"
}

# assert_fails STATUSES PROBLEM CMD...: CMD exits with one of STATUSES, such as 1 or '52|56'. Any other failure, such as
# 255 from ssh, means that the check did not take place. Unlike run_expect, it leaves $OUT and $ERR as they are.
assert_fails() {
  local probe_status=0
  PROBED=$("${@:3}" 2>&1) || probe_status=$?
  ((probe_status != 0)) || fail "$2"$'\n'"${PROBED:0:2000}"
  [[ "|$1|" == *"|$probe_status|"* ]] || fail "exit $probe_status, expected $1: ${*:3}"$'\n'"${PROBED:0:2000}"
}
# assert_no_match PROBLEM GREP_ARG...: grep can read all of its input, and finds nothing.
assert_no_match() { assert_fails 1 "$1" grep "${@:2}"; }
# The statuses of curl when it has connected and the server rejects it. Which one depends on the protocol and on timing.
# shellcheck disable=SC2034 # for assert_fails
CURL_REJECTED='1|16|22|35|52|55|56'

# Conditions for wait_for, in place of `! CMD` and `[[ -z $(CMD) ]]`: exits_with STATUSES CMD..., prints_nothing CMD...
exits_with() {
  local probe_status=0
  "${@:2}" || probe_status=$?
  [[ "|$1|" == *"|$probe_status|"* ]]
}
prints_nothing() { PROBED=$("$@") && [[ -z $PROBED ]]; }
# matching GREP_ARG...: grep as a filter, which may find nothing. Unlike `grep || true`, it fails after an error.
matching() { exits_with '0|1' grep "$@"; }
