#!/usr/bin/env bash
# Clusters on different hosts are changed at the same time. Two that reach one host under different names are not.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support fleet

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20
start_lab 2
use_fleet_spec
for place in a=h1 b=10.77.0.11 c=h2; do
  CONNECTION=$(printf 'connection "ssh" {\nconfig_file = "%s"\nhost = "%s"\n}' "$LAB_DIR/ssh_config" "${place#*=}") add_cluster "${place%=*}"
  sed -i "s|dir = .*\"|dir = \"/srv/${place%=*}\"|" "$SPEC/${place%=*}.hcl"
done
run_expect 0 "${IN_NET[@]}" "$QUORATE" -chdir="$SPEC" apply -all -auto-approve -json
assert_eq "$(outcomes)" "a=applied b=applied c=applied"
order=$(runs_in_order)
[[ $order == *-a*+b* ]] || fail "a and b overlap on one host: $order"
[[ $order == *+c*-a* && $order == *+a*-c* ]] || fail "a and c did not overlap: $order"
