#!/usr/bin/env bash
# Upgrades over SSH on a slow link, with a 100 ms round trip and 20 Mbit/s. The run is slower but succeeds, and a
# connection that drops during a transfer leaves no partial file. For a slower link, set QUORATE_LATENCY (milliseconds,
# one way) and QUORATE_LINE (bytes per second; 125000 is 1 Mbit/s).
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support faults

line=${QUORATE_LINE:-2500000}
milliseconds=${QUORATE_LATENCY:-50}

kill_sessions() {
  local pid
  for pid in $(ps -o pid= --ppid "$(cat "$WORK/sshd/pid")"); do kill -9 "$pid" 2>/dev/null || true; done
}
part_of_a_release() { [[ -n $(find "$WORK/members/hosts/.quorate" -name '*.part-*' -size +1000k) ]]; }
# Checks that every file with a program's final name is complete.
assert_no_partial_files() {
  local file release
  release=$("$TESTS/fixtures/get" 3.2.32)
  for file in "$WORK"/members/hosts/.quorate/3.2.32/*; do
    [[ ${file##*/} != *.part-* && -e $file ]] || continue
    cmp -s "$file" "$release/${file##*/}" || fail "$file differs from the release"
  done
}

cut_while_a_file_is_sent() {
  local start_time=$SECONDS
  STATUS=0
  begin 3.2.32
  wait_for 90 "the transfer has started" part_of_a_release
  kill_sessions
  assert_no_partial_files
  wait "$APPLY" || STATUS=$?
  assert_no_partial_files
  assert_no_output "partial files left" find "$WORK/members/hosts/.quorate" -name '*.part-*'
  echo "note: disconnected during a transfer: apply exited with $STATUS after $((SECONDS - start_time)) s"
}

slower_and_not_failing() {
  local start_time=$SECONDS
  apply 3.2.32
  echo "note: $((2 * milliseconds)) ms, $((line * 8 / 1000000)) Mbit/s: upgraded in $((SECONDS - start_time)) s"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
start_sshd sshd m1 m2 m3
use_spec slow process-ssh < <(process_variables "ssh_config = \"$WORK/sshd/ssh_config\"" "dir = \"$WORK/members/hosts\"")
on_exit "$TESTS/cluster/stop" "$WORK/members/hosts"
apply 3.1.20
put_data_v3
head -c 700000 /dev/urandom | base64 -w0 | etcdctl3 put data/random >/dev/null
# From here on, the link to the hosts is slow.
sed -i "s|^  HostName .*|&\n  ProxyCommand $TESTS/tools/slow-link %h %p $milliseconds $line|" "$WORK/sshd/ssh_config"
start_writer slow "$(endpoints)"
log "disconnected during a transfer"
cut_while_a_file_is_sent
# The transfer must have shown its progress.
grep -qE "of [0-9]+ MB.*%" "$WORK/apply" || fail "no progress in: $(cat "$WORK/apply")"
log "slow but successful"
# A run that resent the file and continued has already shown this.
[[ $STATUS == 0 ]] || slower_and_not_failing
assert_no_changes 3.2.32
stop_writer slow
