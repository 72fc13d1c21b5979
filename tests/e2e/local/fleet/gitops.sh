#!/usr/bin/env bash
# Runs the steps of examples/github-actions/quorate.yml, each in a fresh checkout at a path of its own, with the state in S3. A
# script stands in for gh.
# suite: full
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support fleet s3

mkdir "$WORK/bin"
ln -s "$QUORATE" "$WORK/bin/quorate"
cat >"$WORK/bin/gh" <<'GH'
#!/bin/sh
case "$1 $2" in
  'pr comment') cat >"$GITHUB/comment" ;;
  'api '*/commits/merged/pulls) echo reviewed ;;
  'run list') echo 1 ;;
  'run download') cp "$GITHUB/pr.plan" "${5#--dir=}/" ;;
  *) exit 1 ;;
esac
GH
chmod +x "$WORK/bin/gh"
export GITHUB=$WORK PULL_REQUEST=1 GITHUB_SHA=merged

# job NAME: runs the step of that name, and removes its checkout. A plan may only read the store.
job() {
  local dir script status=0 account=dummy
  [[ $1 != Plan ]] || account=reader
  dir=$(mktemp -d "$WORK/job.XXXX")
  mkdir "$dir/checkout"
  cp "$SPEC"/*.hcl "$SPEC/hook" "$dir/checkout/"
  script=$(awk -v name="$1" '/^ *- / { ours = $NF == name; runs = 0 } runs && /^          / { print } /run: \|/ { runs = ours }' \
    "$REPO/examples/github-actions/quorate.yml")
  (cd "$dir/checkout" && PATH=$WORK/bin:$PATH RUNNER_TEMP=$dir AWS_ACCESS_KEY_ID=$account bash -ec "${script:?}") || status=$?
  [[ ! -f $dir/pr.plan ]] || cp "$dir/pr.plan" "$WORK/"
  rm -r "$dir"
  return "$status"
}
declare_release() { sed -i "s/default = .*/default = \"$1\"/" "$SPEC/variables.hcl"; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
start_s3
use_fleet_spec
use_s3_state
printf '#!/bin/sh\ntouch "%s/hooked"\n' "$WORK" >"$SPEC/hook"
chmod +x "$SPEC/hook"
# shellcheck disable=SC2016 # for HCL
add_cluster prod 'hook "before_stop" {' 'on = "controller"' 'command = ["${path.module}/hook"]' '}'
add_cluster canary 'wave = 1'
sed -i 's/var.release/"3.1.20"/' "$SPEC/canary.hcl"
run_expect 0 fleet apply -all -auto-approve

log "a refusal and a plan are posted"
declare_release 3.2.31
run_expect 1 job Plan
assert_contains "$(<"$WORK/comment")" release-available
declare_release 3.2.32
run_expect 0 job Plan
assert_contains "$(sed '/<details>/q' "$WORK/comment")" "~ version 3.1.20 -> 3.2.32"
run_expect 2 job Drift
reviewed_id=$(sed -n 's/^Plan \([0-9a-f]*\), made by.*/\1/p' "$WORK/comment")

log "the page's policy passes this plan, and rejects one that removes a member"
page_blocks how-to/gitops jq >"$WORK/policy.jq"
policy() { "$QUORATE" show -json "$1" >"$WORK/plan.json" && jq --slurp --from-file "$WORK/policy.jq" "$WORK/plan.json"; }
run_expect 0 policy "$WORK/pr.plan"
run_expect 5 policy "$TESTS/compat/82c32f8b/replace.plan"
assert_contains "$ERR" "the plan removes m"

log "the plan is refused if another merge has reverted it"
declare_release 3.1.20
run_expect 1 job Apply
assert_contains "$ERR" "in the version of prod"
assert_contains "$ERR" "$(page_blocks how-to/gitops text)"
assert_eq "$(version_of prod)" 3.1.20

log "it waits for an earlier wave that it does not change, if that needs a change by now"
declare_release 3.2.32
sed -i 's/"3.1.20"/var.release/' "$SPEC/canary.hcl"
run_expect 1 job Apply
assert_row prod "waits for canary"
assert_eq "$(version_of canary) $(version_of prod)" "3.1.20 3.1.20"
sed -i 's/var.release/"3.1.20"/' "$SPEC/canary.hcl"

log "or if that does not respond"
kill -STOP "$(pid_in canary)"
run_expect 1 job Apply
kill -CONT "$(pid_in canary)"
assert_row prod "waits for canary"
assert_eq "$(version_of prod)" 3.1.20

log "otherwise it is applied, with the files of the new checkout"
run_expect 0 job Apply
assert_eq "$(version_of prod)" 3.2.32
assert_file "$WORK/hooked"
run_expect 0 fleet runs show -cluster=prod
assert_contains "$OUT" "plan $reviewed_id,"
assert_no_output "checkouts that were created again" find "$WORK" -maxdepth 1 -name 'job.*'
run_expect 0 job Drift
run_expect 1 job Apply

log "an empty plan checks only the clusters that it selected, and one of a single cluster claims nothing"
run_expect 0 fleet plan '-cluster=can*' -out="$WORK/empty.plan"
declare_release 3.2.31
run_expect 0 fleet apply -check-spec -json "$WORK/empty.plan"
assert_eq "$(outcomes)" canary=no-changes
run_expect 0 fleet plan -cluster=canary -out="$WORK/empty.plan"
run_expect 0 fleet apply "$WORK/empty.plan"
assert_not_contains "$OUT" "matches the spec"
