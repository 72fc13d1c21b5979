# shellcheck shell=bash
# Shared helpers for tests of members in containers, which work on an imported spec. Source it after tests/specs/lib.sh.

# import_lab NAME [OPTION...]: imports the lab's cluster from h1 into $SPEC, and turns soak off.
import_lab() {
  SPEC=$WORK/$1
  mkdir "$SPEC"
  run_expect 0 quorate import "-ssh-config=$LAB_DIR/ssh_config" "${@:2}" 10.77.0.11
  assert_contains "$OUT" "reports no changes."
  add_to_cluster 'rollout { soak = "0s" }'
}

# add_to_cluster LINE: adds a line at the end of the cluster block.
add_to_cluster() { sed -i "0,/^}/s|^}|  $1\n}|" "$SPEC/cluster.hcl"; }

declare_version() { sed -i "s/^\( *version *= *\)\"[^\"]*\"/\1\"$1\"/" "$SPEC/cluster.hcl"; }

# Applies the spec, which must leave no changes pending. Leaves the output of apply in $APPLIED.
# shellcheck disable=SC2034 # for the caller
apply_spec() {
  run_expect 0 quorate apply -auto-approve
  APPLIED=$OUT
  run_expect 0 quorate plan -detailed-exitcode
}

change_version() {
  declare_version "$1"
  apply_spec
}

# plan_refused RULE WORD...: checks that plan exits with 1, and prints RULE and every WORD.
plan_refused() {
  local word
  run_expect 1 quorate plan
  for word in "$@"; do assert_contains "$OUT$ERR" "$word"; done
}
