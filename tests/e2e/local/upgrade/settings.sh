#!/usr/bin/env bash
# Options that the new version rejects, on a live member of the last version that accepts them. If the spec keeps
# settings, the upgrade is refused with a suggested change. If it allows rewrites, they are rewritten in the member's
# step. They are restored with the old binary, both after a failed start and by a rollback.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
accept revisions-go-back clients-locked-out tls-goes-back

# with_options MEMBER OPTION...: restarts the member with these extra options.
with_options() {
  local member=$1
  shift
  stop_manually "$member"
  printf '%s\n' "$@" >>"$SPEC/members/$member/args"
  start_manually "$member"
  wait_for 30 "$member responds with its new options" responds "$member"
  keep_edits "$member"
}
# keep_edits MEMBER: accepts the manual changes, which an apply would otherwise revert.
keep_edits() {
  local version
  version=$("$SPEC/members/$1/etcd" --version | awk 'NR == 1 { print $NF }')
  wait_for 30 "the edits are accepted" quorate apply -refresh-only -auto-approve -var "release=$version"
}
args() { cat "$SPEC/members/$1/args"; }
argv() { tr '\0' '\n' <"/proc/$(pid_of "$1")/cmdline" | tail -n +2; }

# runs_with MEMBER OPTION...: checks that its process and args file have these options and none of $GONE.
runs_with() {
  local member=$1 option
  shift
  assert_eq "$(argv "$member")" "$(args "$member")" "the arguments of $member"
  for option in "$@"; do grep -qxF -- "$option" <<<"$(args "$member")" || fail "$member lacks $option: $(args "$member")"; done
  for option in "${GONE[@]}"; do assert_not_printed "^--$option(=|\$)" args "$member"; done
}

# Prints the option names among the arguments.
names() { for option in "$@"; do [[ $option != --* ]] || { option=${option#--} && echo "${option%%=*}"; }; done; }

# certificates DIR: creates a CA and a certificate for 127.0.0.1 signed by it.
certificates() {
  mkdir -p "$1"
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=ca -keyout "$1/ca.key" -out "$1/ca.crt" 2>/dev/null
  openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=m1 -keyout "$1/m1.key" -out "$1/m1.csr" 2>/dev/null
  openssl x509 -req -in "$1/m1.csr" -CA "$1/ca.crt" -CAkey "$1/ca.key" -CAcreateserial -days 2 -out "$1/m1.crt" \
    -extfile <(echo "subjectAltName=IP:127.0.0.1") 2>/dev/null
}

rewrite=(-auto-approve -var settings_policy=rewrite)

# refused_with OPTION...: checks that the refusal names each option of m1 and shows the change to its file.
refused_with() {
  local option
  for option in $(names "$@"); do refused "$TO" option-removed "--$option is set as an argument"; break; done
  for option in $(names "$@"); do assert_contains "$ERR$OUT" "--$option is set as an argument"; done
  assert_contains "$OUT$ERR" "+++ $SPEC/members/m1/args"
  assert_contains "$OUT$ERR" 'settings = "rewrite"'
}

# in_a_config_file MEMBER LINE...: moves the member's options to a config file, and adds these lines.
in_a_config_file() {
  local member=$1 config=$SPEC/members/$1/etcd.yml
  shift
  stop_manually "$member"
  { sed -n -e /^--auto-compaction-retention=/d \
    -e 's/^--\([a-z-]*\)=\([0-9]*\)$/\1: \2 # was an argument/p' -e t -e 's/^--\([a-z-]*\)=\(.*\)$/\1: "\2" # was an argument/p' \
    "$SPEC/members/$member/args" && printf '%s\n' "$@"; } >"$config"
  chmod 640 "$config"
  # --data-dir is only for the fake binary, which looks for it. etcd ignores flags when it has a config file.
  printf '%s\n' "--config-file=$config" "--data-dir=$SPEC/members/$member/data" >"$SPEC/members/$member/args"
  start_manually "$member"
  wait_for 30 "$member responds" responds "$member"
  keep_edits "$member"
}

# This rollback removes a member from the cluster and adds it again, which must also restore its options file.
from_2_3_to_3_0() {
  local TO=3.0.17 before member peer client
  use_process_spec from_2_3 'soak = "0s"' 'verify = "hash"' 'v2_settle = "0s"'
  apply 2.3.8
  for member in m1 m2 m3; do
    with_options "$member" --experimental-v3demo "--experimental-gRPC-addr=127.0.0.1:$("$TESTS/tools/free-ports" 1)" \
      --experimental-auto-compaction-retention=1
  done

  # The flag names from etcd 0.4. m1 has all four, and m2 only the advertised addresses, which imply the listen
  # addresses. Nobody has accepted these edits, but a member must keep its addresses.
  for member in m1 m2; do
    peer=$(sed -n 's|^--listen-peer-urls=http://||p' "$SPEC/members/$member/args") client=$(endpoint "$member")
    stop_manually "$member"
    sed -i -E '/-(client|peer)-urls=/d' "$SPEC/members/$member/args"
    printf '%s\n' "--peer-addr=$peer" "--addr=${client#*//}" >>"$SPEC/members/$member/args"
    [[ $member == m2 ]] || printf '%s\n' "--peer-bind-addr=$peer" "--bind-addr=${client#*//}" >>"$SPEC/members/$member/args"
    start_manually "$member"
    wait_for 30 "$member responds" responds "$member"
  done
  GONE=(addr bind-addr peer-addr peer-bind-addr experimental-v3demo experimental-gRPC-addr experimental-auto-compaction-retention)
  refused_with "${GONE[@]/#/--}"
  log "upgrade two members, then roll back despite a kill"
  before=$(args m1 && args m2 && args m3)
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.0.17 -var hold_before=no-return
  in_background rollback "${rewrite[@]}" -var release=3.0.17
  journal_reaches "$RUN" 1 "$(entry_of outcome leave-cluster)"
  kill -9 "$RUN"
  run_ended 137
  wait_for 60 "the host scripts have exited" scripts_exited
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

# A value that 3.2 accepts only as a number, and 3.3 only as a string.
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
  # An empty database would block the upgrade to 3.5.
  etcdctl3 put begun yes >/dev/null
  # These flags affect only TLS URLs, and these members have none.
  with_options m1 "--ca-file=$ca/ca.crt" --peer-ca-file "$ca/ca.crt"
  GONE=(ca-file peer-ca-file)
  refused_with --ca-file --peer-ca-file
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.4.23
  runs_with m1 "--trusted-ca-file=$ca/ca.crt" --client-cert-auth=true "--peer-trusted-ca-file=$ca/ca.crt" --peer-client-cert-auth=true
  at_version 3.4.23
}

# Reuses the previous case's cluster, which is no slower than creating one.
from_3_4_to_3_5() {
  local TO=3.5.37 before options=(--debug --log-package-levels=etcdserver=DEBUG --log-output=stderr
    --experimental-backend-bbolt-freelist-type map --logger=zap)
  with_options m1 "${options[@]}"
  GONE=(debug log-package-levels log-output experimental-backend-bbolt-freelist-type)
  refused_with "${options[@]:0:4}"
  before=$(args m1)
  run_expect 2 quorate plan -detailed-exitcode -json -var release=3.5.37 -var settings_policy=rewrite
  assert_contains "$(jq -r '.. | objects | .hunks? // empty | .[].new[]' <<<"$OUT")" --log-level=debug
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.5.37
  runs_with m1 --log-level=debug --log-outputs=stderr --backend-bbolt-freelist-type map
  at_version 3.5.37

  log "roll back to the rollback points"
  run_expect 0 quorate rollback -points -auto-approve -var release=3.5.37
  at_version 3.4.23
  assert_eq "$(args m1)" "$before" "the file after the rollback"
  assert_eq "$(argv m1)" "$before" "the arguments of m1"
}

from_3_5_to_3_6() {
  local TO=3.6.18 before
  # A low snapshot count means fewer no-ops before the logs are free of v2 entries.
  use_process_spec from_3_5 'soak = "0s"' 'verify = "hash"' 'settings = { snapshot-count = "1000" }'
  apply 3.5.37
  local options=(--enable-v2=false --experimental-enable-v2v3= --proxy off --proxy-dial-timeout=0 --proxy-failure-wait=0
    --proxy-read-timeout=0 --proxy-refresh-interval=0 --proxy-write-timeout=0)
  with_options m1 "${options[@]}"
  GONE=(enable-v2 experimental-enable-v2v3 proxy proxy-dial-timeout proxy-failure-wait proxy-read-timeout
    proxy-refresh-interval proxy-write-timeout)
  refused_with "${options[@]}"

  log "rollback with mixed versions"
  before=$(args m1)
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.6.18 -var hold_before=no-return
  runs_with m1
  run_expect 0 quorate rollback "${rewrite[@]}" -var release=3.6.18
  at_version 3.5.37
  assert_eq "$(args m1)" "$before" "the file after the rollback"
  assert_eq "$(argv m1)" "$before" "the arguments of m1"

  log "the complete upgrade"
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.6.18
  runs_with m1
  at_version 3.6.18
}

from_3_6_to_3_7() {
  local TO=3.7.5 before file config=$SPEC/members/m2/etcd.yml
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
  # Give every member an option to rewrite, whichever goes first.
  printf '# checked\nETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK=true\n' >"$SPEC/members/m3/env"
  with_options m3 --experimental-memory-mlock=false

  log "a config file"
  in_a_config_file m2 "experimental-initial-corrupt-check: true" "# lease" "experimental-corrupt-check-time: 600000000000" \
    "experimental-enable-lease-checkpoint: false"

  log "a binary that fails to start"
  before=$(args m1 && args m3)
  file=$(cat "$config")
  run_expect 1 quorate apply "${rewrite[@]}" -var release=3.7.5 -var "releases=$WORK/exits" -var ready_timeout=5s
  assert_contains "$OUT" "this disk does not please me"
  wait_for 30 "all members respond" eval 'responds m1 && responds m2 && responds m3'
  at_version 3.6.18
  assert_eq "$(jq -r 'select(.entry == "outcome" and .effect.operation.type == "rewrite-settings") | .result.result' "$(journal)")" \
    "done" "result of the rewrite before the start"
  assert_eq "$(args m1 && args m3)" "$before" "the files after the automatic rollback"
  assert_eq "$(argv m1 && argv m3)" "$before" "the members' arguments"
  assert_eq "$(cat "$config")" "$file" "the config file"

  log "a file that changed after planning"
  run_expect 0 quorate plan -out="$WORK/stale.plan" -var release=3.7.5 -var settings_policy=rewrite
  echo "# me" >>"$config"
  run_expect 1 quorate apply "$WORK/stale.plan"
  assert_contains "$OUT$ERR" "m2: digest of its settings files was"

  log "the complete upgrade"
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.7.5 -accept=unreviewed-edit
  runs_with m1 --enable-distributed-tracing --peer-skip-client-san-verification --corrupt-check-time=10m \
    --feature-gates=CompactHashCheck=true,LeaseCheckpoint=true,LeaseCheckpointPersist=true,InitialCorruptCheck=true,StopGRPCServiceOnDefrag=true,TxnModeWriteWithSharedBuffer=true
  assert_contains "$(cat "$config")" 'feature-gates: "InitialCorruptCheck=true,LeaseCheckpoint=false"
# lease
corrupt-check-time: 600000000000
# me'
  assert_eq "$(stat -c %a "$config")" 640 "mode of the config file"
  assert_eq "$(cat "$SPEC/members/m3/env")" $'# checked\nETCD_FEATURE_GATES=InitialCorruptCheck=true' "the variables of m3"
  at_version 3.7.5
  assert_no_output "staged files" find "$SPEC/members" -name '*.quorate-new'
  assert_no_changes 3.7.5
}

# Settings that the spec declares for existing members are refused if the spec keeps settings. Otherwise they are
# written, and each member is restarted.
declared() {
  local before member count='settings={"snapshot-count"="5000"}'
  use_process_spec declared 'soak = "0s"' 'verify = "hash"'
  apply 3.5.37
  etcdctl3 put begun yes >/dev/null
  run_expect 1 quorate plan -var release=3.5.37 -var "$count"
  assert_contains "$OUT$ERR" settings-as-declared
  assert_contains "$OUT$ERR" 'settings = "rewrite"'
  log "declared options"
  start_writer declared "$(endpoints)" --api v3
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.5.37 -var "$count"
  note_done "declared options: "
  stop_writer declared
  GONE=()
  for member in m1 m2 m3; do runs_with "$member" --snapshot-count=5000; done
  run_expect 0 quorate plan -detailed-exitcode -var settings_policy=rewrite -var release=3.5.37 -var "$count"
  run_expect 0 quorate drift -var release=3.5.37 -var "$count" -var verify=hash

  log "a value that etcd cannot parse, and one that it fails to start with"
  before=$(running)
  run_expect 1 quorate apply "${rewrite[@]}" -var release=3.5.37 -var 'settings={"snapshot-count"="many"}'
  assert_eq "$(running)" "$before" "processes after an invalid value"
  run_expect 1 quorate apply "${rewrite[@]}" -var release=3.5.37 -var 'settings={"snapshot-count"="5000","log-outputs"="/nowhere/log"}'
  assert_contains "$OUT" "runs with its old options again"
  wait_for 30 "all members respond" eval 'responds m1 && responds m2 && responds m3'
  GONE=(log-outputs)
  for member in m1 m2 m3; do runs_with "$member" --snapshot-count=5000; done
  # A member that was down also gets its old file back, and starts with it.
  stop_manually m3 KILL
  run_expect 1 quorate apply "${rewrite[@]}" -var release=3.5.37 -var 'settings={"snapshot-count"="5000","log-outputs"="/nowhere/log"}'
  wait_for 30 "all members respond" eval 'responds m1 && responds m2 && responds m3'
  for member in m1 m2 m3; do runs_with "$member" --snapshot-count=5000; done
  # Kill the run right after the rewrite. The next run finds the member down with the new options, and restores the old
  # ones.
  in_background apply "${rewrite[@]}" -var release=3.5.37 -var 'settings={"snapshot-count"="5000","log-outputs"="/nowhere/log"}'
  journal_reaches "$RUN" 1 "$(entry_of outcome rewrite-settings)"
  kill -9 "$RUN"
  run_ended 137
  run_expect 1 quorate apply "${rewrite[@]}" -var release=3.5.37 -var 'settings={"snapshot-count"="5000","log-outputs"="/nowhere/log"}'
  assert_contains "$OUT" "runs with its old options again"
  wait_for 30 "all members respond" eval 'responds m1 && responds m2 && responds m3'
  for member in m1 m2 m3; do runs_with "$member" --snapshot-count=5000; done
  # With valid settings, a stopped member starts with them, and the others are restarted in the same run.
  stop_manually m3 KILL
  run_expect 0 quorate apply "${rewrite[@]}" -var release=3.5.37 -var 'settings={"snapshot-count"="6000"}'
  for member in m1 m2 m3; do runs_with "$member" --snapshot-count=6000; done
}

"$TESTS/fixtures/release-dir" "$RELEASES" 2.3.8 3.0.17 3.2.32 3.3.27 3.4.23 3.5.37 3.6.18 3.7.5
BAD_VERSION=3.7.5 BAD_BESIDE=3.6.18 bad_release "$WORK/exits" EVERYWHERE=0 HANGS=0
# Arguments select the parts to run.
for part in "${@:-from_2_3_to_3_0 from_3_2_to_3_3 from_3_3_to_3_4 from_3_4_to_3_5 from_3_5_to_3_6 from_3_6_to_3_7 declared}"; do
  for one in $part; do
    log "${one//_/ }"
    "$one"
    [[ $one != from_3_4_to_3_5 ]] || "$TESTS/cluster/stop" "$SPEC"
  done
done
