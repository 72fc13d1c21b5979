#!/usr/bin/env bash
# Runs the commands in docs/how-to verbatim over the life of one cluster, and checks their output there and in the README.
# Fails if a page has a command that neither this script nor another runs.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support certificates pages

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
make_short_dir
WORK=$SHORT use_process_spec test 'release = "3.5.37"' 'hold_before = null' 'verify = "restore"' 'soak = "0s"'
run_expect 0 quorate fmt
port=$("$TESTS/tools/free-ports" 1)
BACKUP=
# Variable files are read in the order of their names, so this one overrides test.auto.hclvars.
EDIT=$SPEC/unapplied.auto.hclvars

# The wrapper answers the approval prompt with -auto-approve. A plain `recover` only shows its plan.
mkdir "$WORK/bin"
cat >"$WORK/bin/quorate" <<WRAPPER
#!/usr/bin/env bash
[[ \$1 != recover ]] || set -- "\$@"
case "\$*" in destroy | recover\ -lost* | restart* | defrag* | apply | apply\ -replace=* | rollback | restore\ *) exec "$QUORATE" "\$@" -auto-approve ;; esac
exec "$QUORATE" "\$@"
WRAPPER
chmod +x "$WORK/bin/quorate"

# commands PAGE: prints the quorate commands in a page's shell code blocks and transcripts.
commands() {
  {
    page_text "how-to/$1" | awk '/^ *```/ { fenced = !fenced; ours = /```(sh)?$/; next }
      fenced ? ours : /^    / { sub(/^ +/, ""); print }'
    page_commands "how-to/$1"
  } | sed -En 's/[0-9]{8}T[0-9]{6}Z-[0-9a-f]{8}/ID/; /^quorate -?[a-z]/p'
}

# run_documented PAGE STATUS COMMAND: checks that the page has COMMAND, and runs it in the spec's directory.
run_documented() {
  local page=$1 status=$2 command=$3
  commands "$page" | grep -Fx -- "$command" >/dev/null || fail "docs/how-to/$page does not contain: $command"
  echo "${page%#*}: $command" >>"$WORK/typed"
  command=$(sed -E "s/\b(ID|BACKUP)\b/$BACKUP/; s|/var/lib/node_exporter/textfile|$WORK|; s/:9799/:$port/" <<<"$command")
  run_expect "$status" env "PATH=$WORK/bin:$PATH" bash -c "cd '$SPEC' && $command"
}

# run_shown PAGE STATUS COMMAND [OMIT...]: also checks the output that the page shows.
run_shown() {
  run_documented "${@:1:3}"
  page_shows "how-to/$1" "${3/% ID/ $BACKUP}" "${@:4}"
}

# set_variable NAME VALUE: sets a variable of the spec.
set_variable() { sed -i -E "s/^($1 *=).*/\1 $2/" "$SPEC/test.auto.hclvars"; }

# plan_shown PAGE VARIABLE...: checks the page's plan of an edit, which is not applied.
plan_shown() {
  printf '%s\n' "${@:2}" >"$EDIT"
  run_shown "$1" 0 "quorate plan" '/ --initial-cluster/' "$HOW_TO_APPLY" "$UNMARKED_STEPS" '/update the initial-cluster/'
  rm "$EDIT"
}

# run_elsewhere PAGE...: records that another script runs the commands of these pages.
run_elsewhere() {
  local page
  for page in "$@"; do commands "$page" | sed "s/^/${page%#*}: /" >>"$WORK/typed"; done
}

# These excerpts are from the snapshots of unit tests.
assert_pages_show "$REPO"/src/plan/tests/snapshots/*__unavailable_release.snap hardened-hosts
assert_pages_show "$REPO"/src/view/snapshots/*__a_run_in_which_clients_stalled_too_long_in_a_pipe.snap runs

run_shown create 0 "quorate apply" "$UNMARKED_STEPS"
# An imported spec has no backup block.
cp "$SPEC/cluster.hcl" "$WORK/cluster.hcl"
without_backup_block
run_shown adopt-over-ssh 0 "quorate validate"
run_shown adopt-over-ssh 0 "quorate plan"
cp "$WORK/cluster.hcl" "$SPEC/cluster.hcl"
# Not run here, because it needs a host with that user. e2e/hosts/observe/import.sh covers the same options with other
# addresses.
echo "adopt-over-ssh: quorate import -user=deploy -sudo 10.0.0.11" >>"$WORK/typed"
run_shown identity#pin-the-identity 0 "quorate state list"

# e2e/local/members/basic.sh applies such plans.
mapfile -t ports < <("$TESTS/tools/free-ports" 2)
sed -i "/^ports/s/ }/, m4_client = ${ports[0]}, m4_peer = ${ports[1]} }/" "$SPEC/test.auto.hclvars"
plan_shown members 'members = ["m1", "m2", "m3", "m4"]'
plan_shown members 'absent = ["m3"]'
plan_shown rewrite-settings 'settings = { snapshot-count = 5000 }' 'settings_policy = "rewrite"'

run_shown backups 0 "quorate backup" '/^  checked /,$'
BACKUP=$(basename "$(find "$SPEC/.quorate/backups" -name manifest.json -printf '%h\n')")
etcdctl_at "127.0.0.1:$(sed -n 's/.*m1_client = \([0-9]*\).*/\1/p' "$SPEC/test.auto.hclvars")" put mistake yes
run_shown restore 0 "quorate restore ID" "$UNMARKED_STEPS"
run_documented backups 0 "quorate restore latest"
run_documented restore 0 "quorate restore -from-scratch BACKUP"

stop_manually m2
rm -r "$SPEC/members/m2/data/member"
run_shown members 0 "quorate apply -replace=m2" "$UNMARKED_STEPS"

for member in m2 m3; do
  stop_manually "$member"
  rm -r "$SPEC/members/$member/data/member"
done
# Whether the revision can be bumped depends on the survivor's raft snapshot.
run_shown recover 1 "quorate recover" "$UNMARKED_STEPS" '/^Accepted:/,/^$/'
assert_contains "$ERR" "requires approval"
# Test restores are slow, so the commands before the upgrade do without.
set_variable verify '"hash"'
run_documented recover 0 "quorate recover -lost=m2 -lost=m3"
# A free page may still have the entry of a learner, which would add a step to the upgrade.
run_expect 0 quorate defrag -auto-approve

# Pause while versions are mixed, then roll back: first directly, then through a saved plan.
set_variable release '"3.6.18"'
set_variable hold_before '"no-return"'
run_shown runs 0 "quorate apply" "$UNMARKED_STEPS" "${PLAN_FOOTNOTES[@]}"
run_shown rollback 0 "quorate rollback" '/^  mixed versions/' "$UNMARKED_STEPS"
run_expect 0 quorate apply -auto-approve
run_documented rollback 0 "quorate plan -rollback -out=back.plan"
run_documented rollback 0 "quorate apply back.plan"

set_variable hold_before null
set_variable verify '"restore"'
run_documented gitops 0 "quorate fmt -check -diff -recursive"
run_documented gitops 0 "quorate validate"
run_documented gitops 0 "quorate plan -all -out=pr.plan"
run_documented gitops 0 "quorate show -markdown pr.plan"
assert_contains "$OUT" "3.5.37"
run_shown upgrade 0 "quorate plan -out=upgrade.plan" '/^Saved to/,$'
page_shows ../README "quorate plan -out=upgrade.plan" '/^ +[0-9]+  (stage|check|save)/' "${PLAN_FOOTNOTES[@]}" '/^Saved to/,$'
run_shown upgrade 0 "quorate apply upgrade.plan"
# Refused, as the page explains, because the cluster has changed since.
run_documented gitops 1 "quorate apply -check-spec pr.plan"
plan_shown rollback 'release = "3.5.37"'

run_shown restart#restart-the-members 0 "quorate restart" "$UNMARKED_STEPS"
run_documented restart 0 "quorate restart -member=m2"
run_shown restart#defragment 0 "quorate defrag" "$UNMARKED_STEPS"
run_documented restart 0 "quorate defrag -compact"

printf '%s\n' 'settings = { snapshot-count = 5000 }' 'settings_policy = "rewrite"' >"$EDIT"
run_shown drift#check-a-cluster 2 "quorate drift" '/^[0-9]+ checks/,$'
rm "$EDIT"
run_documented drift 0 "quorate drift -markdown -junit=drift.xml >drift.md"
run_documented drift 0 "quorate drift -prometheus=/var/lib/node_exporter/textfile/quorate.prom"
assert_file "$WORK/quorate.prom"
# After its first check, the service exits with 0 on SIGTERM.
(wait_for 60 "the service has run a check" curl -fsS "http://127.0.0.1:$port/healthz" && pkill -TERM -f "$QUORATE drift -every=15m") &
run_documented drift 0 "quorate drift -every=15m -listen=127.0.0.1:9799"
run_documented rewrite-settings 0 "quorate explain experimental-initial-corrupt-check"

run_shown create 0 "quorate destroy" '/^  kept /,/^$/'
BACKUP=$(basename "$(dirname "$(journal)")")
run_documented create 0 "quorate destroy -cluster=test -auto-approve"
run_documented create 0 "quorate restore -restore-users ID"

SPEC=$REPO/examples/inventory run_shown fleets#from-a-spreadsheet 0 "quorate validate"
SPEC=$REPO/examples/inventory run_shown fleets#from-a-spreadsheet 0 "quorate output -raw orders"

use_process_spec certificates 'release = "3.5.37"'
run_shown certificates#issue 0 "quorate cert init" '/^The keys are/,$'
run_documented certificates 0 "quorate cert init -out=new-ca"
mkdir "$WORK/new-spec"
SPEC=$WORK/new-spec run_documented create 0 "quorate cert init"
declare_ca new-ca
sed -i 's|"http://|"https://|' "$SPEC"/*.hcl
run_shown certificates#issue 0 "quorate cert client app"
run_documented authentication 0 "quorate cert client patroni -no-common-name"
run_documented certificates 0 "quorate cert client app -out=new-app"
assert_all_shown "${!commands_shown[@]}"

# local/certificates/basic.sh and vault.sh
run_elsewhere certificates#renew certificates#use-a-company-ca
# local/rehearse/basic.sh
run_elsewhere rehearse
# hosts/pods/single-node.sh, hosts/containers/kubespray.sh, hosts/pods/rebuild.sh and local/disaster/drill.sh
run_elsewhere static-pods containers rebuild
# local/stores/basic.sh
run_elsewhere shared-state backups#encrypt-backups
# local/s3/versions.sh
run_elsewhere backups#get-back-deleted-or-overwritten-backups
# hosts/statefulsets/basic.sh
run_elsewhere statefulsets
# local/external/basic.sh imports by URL, and hosts/observe/unknown-runtime.sh over SSH.
run_elsewhere external
# local/maintenance and hosts/maintenance
run_elsewhere hooks maintain restart#patch-and-reboot-the-hosts
# local/restore/patroni.sh and abandoned.sh
run_elsewhere patroni restore#get-the-previous-data-back
# hosts/moves/systemd.sh
run_elsewhere move-data
# hosts/members/terraform.sh
run_elsewhere terraform
# hosts/settings/adopted.sh
run_elsewhere drift#manual-changes drift#keep-a-manual-change
# local/versions/exposure.sh and local/voters/correct.sh
run_elsewhere drift#known-flaws-of-a-release troubleshoot#stale-voters
# local/identity/basic.sh, local/fleet/basic.sh and team.sh, and local/specs/inventory.sh
run_elsewhere identity fleets
# hosts/package/production.sh and hosts/statefulsets/jobs.sh
run_elsewhere production kubernetes-jobs

for page in "$REPO"/docs/how-to/*.md; do
  page=$(basename "$page" .md)
  commands "$page" | sed "s/^/$page: /"
done | sort -u >"$WORK/documented"
[[ $(wc -l <"$WORK/documented") -gt 25 ]] || fail "too few commands were found in the pages"
left=$(comm -23 "$WORK/documented" <(sort -u "$WORK/typed"))
[[ -z $left ]] || fail "commands in docs/how-to that this test does not run: $left"
