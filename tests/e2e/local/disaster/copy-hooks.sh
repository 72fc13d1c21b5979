#!/usr/bin/env bash
# A copy runs only the hooks that have `for_copies`, also from a new checkout. Its data is deleted only if nothing was written to it.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support identity

databases() { find "$SPEC/members" -name db | wc -l; }
drill() { run_expect 0 quorate restore -as-copy -auto-approve -accept=revisions-go-back "$backup"; }
destroy_copy() { run_expect 0 quorate destroy -copy -auto-approve; }

"$TESTS/fixtures/release-dir" "$RELEASES" "$IDENTITY_VERSION"
create_cluster prod prod
backup=$(back_up)
declare_cluster drill prod
for point in before_job before_stop while_stopped after_start; do
  sed -i "\$i\\  hook \"$point\" { command = [\"touch\", \"$WORK/called-$point\"] }" "$SPEC/cluster.hcl"
done
sed -i "\$i\\  hook \"after_start\" {\n command = [\"touch\", \"$WORK/wanted\"]\n for_copies = true\n }" "$SPEC/cluster.hcl"

log "the hooks of a copy"
drill
rm -r "$SPEC/.quorate"
run_expect 0 quorate restart -auto-approve
assert_no_output "hooks that have run" find "$WORK" -maxdepth 1 -name 'called-*'
assert_file "$WORK/wanted"

log "the data of earlier copies"
destroy_copy
assert_eq "$(databases)" 0 "databases after an unchanged copy"
drill
m1 put owner drill
destroy_copy
assert_eq "$(databases)" 1 "databases after a changed copy"
drill
destroy_copy
assert_eq "$(databases)" 1 "databases after a further unchanged copy"
