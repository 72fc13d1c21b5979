#!/usr/bin/env bash
# Options that the new version does not accept, on a live member of the last version
# that takes them: refused while the spec keeps settings, with the change that
# would do; rewritten in the member's step where it allows that; back with the old
# binary, when the new one does not come up and by a rollback.
# suite: full
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../lib.sh"
# shellcheck source=tests/specs/lib.sh
. "$TESTS/specs/lib.sh"

# with_options MEMBER OPTION...: it is started with these besides, one a line.
with_options() {
  local member=$1
  shift
  end_by_hand "$member"
  printf '%s\n' "$@" >>"$SPEC/members/$member/args"
  start_by_hand "$member"
  wait_for 30 "$member answers with its options" answers "$member"
}
args() { cat "$SPEC/members/$1/args"; }
argv() { tr '\0' '\n' <"/proc/$(pid_of "$1")/cmdline" | tail -n +2; }

# runs_with MEMBER OPTION...: its process, and its file, have these and none of $GONE.
runs_with() {
  local member=$1 option
  shift
  assert_eq "$(argv "$member")" "$(args "$member")" "what $member runs with"
  for option in "$@"; do grep -qxF -- "$option" <<<"$(args "$member")" || fail "$member lacks $option: $(args "$member")"; done
  for option in "${GONE[@]}"; do ! grep -qE -- "^--$option(=|\$)" <<<"$(args "$member")" || fail "$member has $option"; done
}

# The names of options among arguments.
names() { for option in "$@"; do [[ $option != --* ]] || { option=${option#--} && echo "${option%%=*}"; }; done; }

# certificates DIR: an authority, and a certificate of 127.0.0.1 that it has signed.
certificates() {
  mkdir -p "$1"
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=ca -keyout "$1/ca.key" -out "$1/ca.crt" 2>/dev/null
  openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=m1 -keyout "$1/m1.key" -out "$1/m1.csr" 2>/dev/null
  openssl x509 -req -in "$1/m1.csr" -CA "$1/ca.crt" -CAkey "$1/ca.key" -CAcreateserial -days 2 -out "$1/m1.crt" \
    -extfile <(echo "subjectAltName=IP:127.0.0.1") 2>/dev/null
}

rewrite=(-auto-approve -var settings_policy=rewrite)

# refused_with OPTION...: of m1, each is named, with the change of its file.
refused_with() {
  local option
  for option in $(names "$@"); do refused "$TO" option-removed "--$option is set as an argument of m1"; break; done
  for option in $(names "$@"); do assert_contains "$ERR$OUT" "--$option is set as an argument of m1"; done
  assert_contains "$OUT$ERR" "+++ $SPEC/members/m1/args"
  assert_contains "$OUT$ERR" 'settings = "rewrite"'
}

# in_a_config_file MEMBER LINE...: its options stand in a file of its own, with these besides.
in_a_config_file() {
  local member=$1 config=$SPEC/members/$1/etcd.yml
  shift
  end_by_hand "$member"
  { sed -n -e 's/^--\([a-z-]*\)=\([0-9]*\)$/\1: \2 # was an argument/p' -e t -e 's/^--\([a-z-]*\)=\(.*\)$/\1: "\2" # was an argument/p' \
    "$SPEC/members/$member/args" && printf '%s\n' "$@"; } >"$config"
  chmod 640 "$config"
  # The second is for the bad binary, which looks for it; beside a config file etcd does not.
  printf '%s\n' "--config-file=$config" "--data-dir=$SPEC/members/$member/data" >"$SPEC/members/$member/args"
  start_by_hand "$member"
  wait_for 30 "$member answers" answers "$member"
}

# Its way back takes a member off the list: the file goes back with that too.
from_2_3_to_3_0() {
  local TO=3.0.17 before member peer client
  use_process_spec from_2_3 'soak = "0s"' 'verify = "hash"' 'v2_settle = "0s"'
  apply 2.3.8

  # The names of 0.4: m1 has all four, m2 those that say by themselves where it listens.
  for member in m1 m2; do
    peer=$(sed -n 's|^--listen-peer-urls=http://||p' "$SPEC/members/$member/args") client=$(endpoint "$member")
    sed -i -E '/-(client|peer)-urls=/d' "$SPEC/members/$member/args"
    printf '%s\n' "--peer-addr=$peer" "--addr=${client#*//}" >>"$SPEC/members/$member/args"
    [[ $member == m2 ]] || printf '%s\n' "--peer-bind-addr=$peer" "--bind-addr=${client#*//}" >>"$SPEC/members/$member/args"
  done
  for member in m1 m2 m3; do
    with_options "$member" --experimental-v3demo "--experimental-gRPC-addr=127.0.0.1:$("$TESTS/tools/free-ports" 1)" \
      --experimental-auto-compaction-retention=1
  done
  GONE=(addr bind-addr peer-addr peer-bind-addr experimental-v3demo experimental-gRPC-addr experimental-auto-compaction-retention)
  refused_with "${GONE[@]/#/--}"
  say "two up, and back though that is killed"
  before=$(args m1 && args m2 && args m3)
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.0.17 -var hold_before=no-return
  in_background rollback "${rewrite[@]}" -var release=3.0.17
  journal_reaches "$RUN" 1 "$(entry_of outcome leave-cluster)"
  kill -9 "$RUN"
  run_ended 137
  wait_for 60 "what it had begun has ended" scripts_ended
  run_expect 0 quorate rollback "${rewrite[@]}" -var release=3.0.17
  assert_contains "$OUT" "is not back at 2.3.8 yet"
  run_expect 0 quorate rollback "${rewrite[@]}" -var release=3.0.17
  assert_contains "$OUT" "is back at 2.3.8"
  at_version 2.3.8
  assert_eq "$(args m1 && args m2 && args m3)" "$before" "the files after the rollback"
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.0.17
  for member in m1 m2 m3; do runs_with "$member" --auto-compaction-retention=1; done
  runs_with m1 "--listen-client-urls=$(endpoint m1)" "--advertise-client-urls=$(endpoint m1)"
  runs_with m2 "--listen-client-urls=http://0.0.0.0:${client##*:}" "--initial-advertise-peer-urls=http://$peer"
  at_version 3.0.17
}

# A value that 3.2 reads as a number alone, and 3.3 in quotes alone.
from_3_2_to_3_3() {
  local config
  use_process_spec numbers 'soak = "0s"' 'verify = "hash"'
  config=$SPEC/members/m2/etcd.yml
  apply 3.2.32
  etcdctl3 put begun yes >/dev/null
  in_a_config_file m2 "auto-compaction-retention: 1"
  refused 3.3.27 retention-is-a-string 'settings = "rewrite"'
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.3.27 -var hold_before=no-return
  run_expect 0 quorate rollback "${rewrite[@]}" -var release=3.3.27
  at_version 3.2.32
  grep -qx "auto-compaction-retention: 1" "$config" || fail "after the rollback: $(cat "$config")"
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.3.27
  at_version 3.3.27
  grep -qx 'auto-compaction-retention: "1"' "$config" || fail "after the upgrade: $(cat "$config")"
}

from_3_3_to_3_4() {
  local ca=$WORK/pki TO=3.4.23
  certificates "$ca"
  use_process_spec tls 'soak = "0s"' 'verify = "hash"'
  apply 3.3.27
  # A database that was never written would stop the rung to 3.5.
  etcdctl3 put begun yes >/dev/null
  # They speak for URLs of TLS only; these members have none.
  with_options m1 "--ca-file=$ca/ca.crt" --peer-ca-file "$ca/ca.crt"
  GONE=(ca-file peer-ca-file)
  refused_with --ca-file --peer-ca-file
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.4.23
  runs_with m1 "--trusted-ca-file=$ca/ca.crt" --client-cert-auth=true "--peer-trusted-ca-file=$ca/ca.crt" --peer-client-cert-auth=true
  at_version 3.4.23
}

# Goes on where the other has ended: it takes no longer than a fresh cluster.
from_3_4_to_3_5() {
  local TO=3.5.33 before options=(--debug --log-package-levels=etcdserver=DEBUG --log-output=stderr
    --experimental-backend-bbolt-freelist-type map --logger=zap)
  with_options m1 "${options[@]}"
  GONE=(debug log-package-levels log-output experimental-backend-bbolt-freelist-type)
  refused_with "${options[@]:0:4}"
  before=$(args m1)
  run_expect 2 quorate plan -detailed-exitcode -json -var release=3.5.33 -var settings_policy=rewrite
  assert_contains "$(jq -r '.. | objects | .hunks? // empty | .[].new[]' <<<"$OUT")" --log-level=debug
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.5.33
  runs_with m1 --log-level=debug --log-outputs=stderr --backend-bbolt-freelist-type map
  at_version 3.5.33

  say "back to the rollback points"
  run_expect 0 quorate rollback -points -auto-approve -var release=3.5.33
  at_version 3.4.23
  assert_eq "$(args m1)" "$before" "the file after the rollback"
  assert_eq "$(argv m1)" "$before" "what m1 runs with"
}

from_3_5_to_3_6() {
  local TO=3.6.14 before
  # Few entries between two raft snapshots: few no-ops until they hold nothing of the v2 store.
  use_process_spec from_3_5 'soak = "0s"' 'verify = "hash"' 'settings = { snapshot-count = "1000" }'
  apply 3.5.33
  local options=(--enable-v2=false --experimental-enable-v2v3= --proxy off --proxy-dial-timeout=0 --proxy-failure-wait=0
    --proxy-read-timeout=0 --proxy-refresh-interval=0 --proxy-write-timeout=0)
  with_options m1 "${options[@]}"
  GONE=(enable-v2 experimental-enable-v2v3 proxy proxy-dial-timeout proxy-failure-wait proxy-read-timeout
    proxy-refresh-interval proxy-write-timeout)
  refused_with "${options[@]}"

  say "back in the mixed state"
  before=$(args m1)
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.6.14 -var hold_before=no-return
  runs_with m1
  run_expect 0 quorate rollback "${rewrite[@]}" -var release=3.6.14
  at_version 3.5.33
  assert_eq "$(args m1)" "$before" "the file after the rollback"
  assert_eq "$(argv m1)" "$before" "what m1 runs with"

  say "all the way"
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.6.14
  runs_with m1
  at_version 3.6.14
}

from_3_6_to_3_7() {
  local TO=3.7.1 before file config=$SPEC/members/m2/etcd.yml
  local switches=(compact-hash-check-enabled enable-distributed-tracing enable-lease-checkpoint enable-lease-checkpoint-persist
    initial-corrupt-check peer-skip-client-san-verification stop-grpc-service-on-defrag txn-mode-write-with-shared-buffer)
  local options=("${switches[@]/#/--experimental-}" --experimental-memory-mlock=false --discovery-proxy=
    --experimental-bootstrap-defrag-threshold-megabytes=100 --experimental-compact-hash-check-time=2m
    --experimental-compaction-batch-limit=500 --experimental-compaction-sleep-interval=20ms --experimental-corrupt-check-time=10m
    --experimental-distributed-tracing-address=127.0.0.1:4317 --experimental-distributed-tracing-instance-id=i
    --experimental-distributed-tracing-sampling-rate=1 --experimental-distributed-tracing-service-name=s
    --experimental-downgrade-check-time=6s --experimental-snapshot-catchup-entries=6000
    --experimental-warning-apply-duration=200ms --experimental-warning-unary-request-duration=400ms
    --experimental-watch-progress-notify-interval=7m --discovery=)
  with_options m1 "${options[@]}"
  mapfile -t GONE < <(names "${options[@]}")
  refused_with "${options[@]}"
  # Whoever is taken first has something to be rewritten.
  printf '# checked\nETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK=true\n' >"$SPEC/members/m3/env"
  with_options m3 --experimental-memory-mlock=false

  say "a config file"
  in_a_config_file m2 "experimental-initial-corrupt-check: true" "# lease" "experimental-corrupt-check-time: 600000000000" \
    "experimental-enable-lease-checkpoint: false"

  say "a binary that does not come up"
  before=$(args m1 && args m3)
  file=$(cat "$config")
  run_expect 1 quorate apply "${rewrite[@]}" -var release=3.7.1 -var "releases=$WORK/exits" -var ready_timeout=5s
  assert_contains "$OUT" "this disk does not please me"
  wait_for 30 "all answer" eval 'answers m1 && answers m2 && answers m3'
  at_version 3.6.14
  assert_eq "$(jq -r 'select(.entry == "outcome" and .effect.operation.type == "rewrite-settings") | .result.result' "$(journal)")" \
    "done" "what was rewritten before the start"
  assert_eq "$(args m1 && args m3)" "$before" "the files after one was put back"
  assert_eq "$(argv m1 && argv m3)" "$before" "what they run with"
  assert_eq "$(cat "$config")" "$file" "the config file"

  say "a file that was changed since"
  run_expect 0 quorate plan -out="$WORK/stale.plan" -var release=3.7.1 -var settings_policy=rewrite
  echo "# me" >>"$config"
  run_expect 1 quorate apply "$WORK/stale.plan"
  assert_contains "$OUT$ERR" "m2: files that set its options was"

  say "all the way"
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.7.1
  runs_with m1 --enable-distributed-tracing --peer-skip-client-san-verification --corrupt-check-time=10m \
    --feature-gates=CompactHashCheck=true,LeaseCheckpoint=true,LeaseCheckpointPersist=true,InitialCorruptCheck=true,StopGRPCServiceOnDefrag=true,TxnModeWriteWithSharedBuffer=true
  assert_contains "$(cat "$config")" 'feature-gates: "InitialCorruptCheck=true,LeaseCheckpoint=false"
# lease
corrupt-check-time: 600000000000
# me'
  assert_eq "$(stat -c %a "$config")" 640 "mode of the config file"
  assert_eq "$(cat "$SPEC/members/m3/env")" $'# checked\nETCD_FEATURE_GATES=InitialCorruptCheck=true' "the variables of m3"
  at_version 3.7.1
  [[ -z $(find "$SPEC/members" -name '*.quorate-new') ]] || fail "something was left beside a file"
  nothing_left 3.7.1
}

# What the spec declares of members that exist: refused while settings are kept; else set, and each member restarted.
declared() {
  local before member count='settings={"snapshot-count"="5000"}'
  use_process_spec declared 'soak = "0s"' 'verify = "hash"'
  apply 3.5.33
  etcdctl3 put begun yes >/dev/null
  run_expect 1 quorate plan -var release=3.5.33 -var "$count"
  assert_contains "$OUT$ERR" settings-as-declared
  assert_contains "$OUT$ERR" 'settings = "rewrite"'
  say "declared options"
  start_writer declared "$(endpoints)" --api v3
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.5.33 -var "$count"
  note_done "declared options: "
  stop_writer declared
  GONE=()
  for member in m1 m2 m3; do runs_with "$member" --snapshot-count=5000; done
  run_expect 0 quorate plan -detailed-exitcode -var settings_policy=rewrite -var release=3.5.33 -var "$count"
  run_expect 0 quorate drift -var release=3.5.33 -var "$count" -var verify=hash

  say "one that the parser does not take, and one that a member does not start with"
  before=$(running)
  run_expect 1 quorate apply "${rewrite[@]}" -var release=3.5.33 -var 'settings={"snapshot-count"="many"}'
  assert_eq "$(running)" "$before" "processes after a value that is none"
  run_expect 1 quorate apply "${rewrite[@]}" -var release=3.5.33 -var 'settings={"snapshot-count"="5000","log-outputs"="/nowhere/log"}'
  assert_contains "$OUT" "runs with its old options again"
  wait_for 30 "all answer" eval 'answers m1 && answers m2 && answers m3'
  GONE=(log-outputs)
  for member in m1 m2 m3; do runs_with "$member" --snapshot-count=5000; done
  # One that was down gets its file back as well, and comes up with it.
  end_by_hand m3 KILL
  run_expect 1 quorate apply "${rewrite[@]}" -var release=3.5.33 -var 'settings={"snapshot-count"="5000","log-outputs"="/nowhere/log"}'
  wait_for 30 "all answer" eval 'answers m1 && answers m2 && answers m3'
  for member in m1 m2 m3; do runs_with "$member" --snapshot-count=5000; done
  # Killed right after it was written: the next run finds it down with that, and gives it back what it had.
  in_background apply "${rewrite[@]}" -var release=3.5.33 -var 'settings={"snapshot-count"="5000","log-outputs"="/nowhere/log"}'
  journal_reaches "$RUN" 1 "$(entry_of outcome rewrite-settings)"
  kill -9 "$RUN"
  run_ended 137
  run_expect 1 quorate apply "${rewrite[@]}" -var release=3.5.33 -var 'settings={"snapshot-count"="5000","log-outputs"="/nowhere/log"}'
  assert_contains "$OUT" "runs with its old options again"
  wait_for 30 "all answer" eval 'answers m1 && answers m2 && answers m3'
  for member in m1 m2 m3; do runs_with "$member" --snapshot-count=5000; done
  # Else it is started with what is declared, and the others are restarted in the same run.
  end_by_hand m3 KILL
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.5.33 -var 'settings={"snapshot-count"="6000"}'
  for member in m1 m2 m3; do runs_with "$member" --snapshot-count=6000; done
}

"$TESTS/fixtures/release-dir" "$RELEASES" 2.3.8 3.0.17 3.2.32 3.3.27 3.4.23 3.5.33 3.6.14 3.7.1
BAD_VERSION=3.7.1 BAD_BESIDE=3.6.14 bad_release "$WORK/exits" EVERYWHERE=0 HANGS=0
# With names of parts: only these.
for part in "${@:-from_2_3_to_3_0 from_3_2_to_3_3 from_3_3_to_3_4 from_3_4_to_3_5 from_3_5_to_3_6 from_3_6_to_3_7 declared}"; do
  for one in $part; do
    say "${one//_/ }"
    "$one"
    [[ $one != from_3_4_to_3_5 ]] || "$TESTS/cluster/stop" "$SPEC"
  done
done
