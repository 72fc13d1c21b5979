# shellcheck shell=bash
# Sources everything that the scripts of the fault matrix need.
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
# shellcheck source=tests/support/lib.sh
. "$TESTS/support/lib.sh"
# shellcheck source=tests/matrix/table.sh
. "$TESTS/matrix/table.sh"
# shellcheck source=tests/matrix/hosts.sh
. "$TESTS/matrix/hosts.sh"
# shellcheck source=tests/matrix/layouts.sh
. "$TESTS/matrix/layouts.sh"
# shellcheck source=tests/matrix/faults.sh
. "$TESTS/matrix/faults.sh"
# shellcheck source=tests/matrix/stalls.sh
. "$TESTS/matrix/stalls.sh"
# shellcheck source=tests/matrix/repairs.sh
. "$TESTS/matrix/repairs.sh"
# shellcheck source=tests/matrix/unattended.sh
. "$TESTS/matrix/unattended.sh"
# shellcheck source=tests/matrix/advice.sh
. "$TESTS/matrix/advice.sh"
# shellcheck source=tests/matrix/clients.sh
. "$TESTS/matrix/clients.sh"
# shellcheck source=tests/support/statefulset.sh
. "$TESTS/support/statefulset.sh"

statefulset_boot() {
  start_kubernetes "$@"
  allow_changes
}

# boot_lab RUNTIME VERSION...: starts a lab for cases with these versions, and shuts it down at exit.
boot_lab() {
  local host
  "$1_boot" "${@:2}"
  for host in "${MEMBERS[@]}" "${SPARES[@]}"; do on_exit disconnect "$host"; done
  [[ $1 != systemd ]] || "$TESTS/fixtures/release-dir" "$RELEASES" "${@:2}"
}

# Checks for three healthy voters on the right hosts, each with the seeded keys, and an empty plan.
assert_repaired() {
  local name host expected
  expected=$(for name in "${MEMBERS[@]}"; do echo "$(peer_url "${HOST_OF[$name]}") voter $name"; done | sort)
  for host in "${HOST_OF[@]}"; do
    retry 10 "$host serves the seeded keys" has_seed "$host"
    assert_eq "$(member_list "$host" | cut -d' ' -f2- | xargs)" "$(xargs <<<"$expected")" "the member list of $host"
    "${RUNTIME}_is_enabled" "$host" || fail "a reboot would not start the member on $host"
    assert_eq "$(at "$host" pidof etcd)" "$("${RUNTIME}_pid" "$host")" "the etcd processes on $host"
    assert_not_contains "$("${RUNTIME}_definition" "$host")" force-new-cluster
  done
  run_quorate 0 plan -detailed-exitcode
}
