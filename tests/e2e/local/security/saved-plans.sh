#!/usr/bin/env bash
# An edited plan gets nothing past apply -check-spec, and a sensitive value that a child prints is not kept.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance

export QUORATE_VAR_token=dummy-token-5f31
# forge PLAN FILTER: writes the plan with this change and a matching digest to $WORK/forged.plan.
forge() {
  local digest
  digest=$(jq -cj ".plan | $2" "$WORK/$1" | sha256sum | cut -c1-64)
  jq -c --arg digest "$digest" ".plan |= ($2) | .sha256 = \$digest" "$WORK/$1" >"$WORK/forged.plan"
  run_expect 0 briefly show "$WORK/forged.plan"
}
# refused PLAN TEXT [OPTION...]
refused() {
  run_expect 1 briefly apply -check-spec "${@:3}" "$WORK/$1"
  assert_contains "$(tr -s ' \n' ' ' <<<"$ERR")" "$2"
  assert_eq "$(running)" "$before" "the members' processes"
  assert_no_file "$WORK/forged-hook"
}
snapshot_count() { tr '\0' '\n' <"/proc/$(pid_of m1)/cmdline" | sed -n 's/^--snapshot-count=//p'; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
use_process_spec saved-plans 'release = "3.5.37"' 'soak = "0s"' 'verify = "hash"' 'settings_policy = "rewrite"'
echo 'variable "token" { sensitive = true }' >"$SPEC/token.hcl"
declare_blocks <<'HCL'
hook "before_stop" {
  on      = "controller"
  command = ["sh", "-c", "env | grep ^QUORATE_VAR_"]
}
HCL
run_expect 0 briefly apply -auto-approve
before=$(running)

log "edited plans"
run_expect 0 briefly plan -var 'settings={ snapshot-count = 7777 }' -out="$WORK/other.plan"
run_expect 0 briefly plan -replace=m2 -out="$WORK/replace.plan"
set_variable settings '{ snapshot-count = 5000 }'
run_expect 0 briefly plan -out="$WORK/reviewed.plan"

forge reviewed.plan '.request.given = ["-var", "soak=0s"]'
refused forged.plan "the plan was made with -var soak=0s"
forge other.plan '.declared.settings["snapshot-count"] = "5000"'
refused forged.plan "the saved plan has a change of the options of m1"
forge reviewed.plan "(.rungs[].steps[].action.operations[]? | select(.type == \"hook\") | .hook.command) = [\"touch\", \"$WORK/forged-hook\"]"
refused forged.plan "the saved plan has the hook \`touch"
forge reviewed.plan '.declared.absent = [.declared.members[0] | .name = "m9" | .unlisted = {name: "m9", id: "1"}]'
refused forged.plan "in the absent of test"
forge replace.plan '.declared.settings["snapshot-count"] = "5000"'
refused forged.plan "the saved plan has the removal of m2"

log "what the comparison leaves out has no effect, and a new leader is no difference"
forge reviewed.plan ".state_dir = \"$WORK/elsewhere\""
leader=$(for member in m1 m2 m3; do curl -fsS "$(endpoint "$member")/metrics" | sed -n "s/^etcd_server_is_leader 1$/$member/p"; done)
heir=$(m1_etcdctl member list | awk -F', ' -v leader="$leader" '$3 != leader { id = $1 } END { print id }')
etcdctl_at "$(endpoint "$leader")" move-leader "$heir"
run_expect 0 briefly apply -check-spec -json "$WORK/forged.plan"
assert_eq "$(snapshot_count)" 5000 "the option of m1"
assert_no_file "$WORK/elsewhere"

log "the hook's output"
assert_contains "$(<"$(journal)")" "QUORATE_VAR_token=(hidden)"
assert_not_contains "$OUT$ERR" "$QUORATE_VAR_token"
run_expect 1 grep -rlF "$QUORATE_VAR_token" "$SPEC/.quorate"

log "a replacement and a variable, which the command line repeats"
run_expect 0 briefly plan -replace=m2 -var soak=1ms -out="$WORK/replace.plan"
old_id=$(m1_etcdctl member list | grep ', m2,' | cut -d, -f1)
run_expect 0 briefly apply -check-spec -replace=m2 -var soak=1ms "$WORK/replace.plan"
assert_not_contains "$(m1_etcdctl member list)" "$old_id"

log "a plan that is applied without its spec"
set_variable release '"3.6.18"'
run_expect 0 briefly plan -out="$WORK/upgrade.plan"
run_expect 0 briefly apply "$WORK/upgrade.plan"
assert_contains "$(<"$(journal)")" "QUORATE_VAR_token=(hidden)"
run_expect 1 grep -rlF "$QUORATE_VAR_token" "$SPEC/.quorate"
