# shellcheck shell=bash
# Leaves a fault of the matrix to the service of `maintain`. Source it after tests/matrix/repairs.sh.

service_metric() { "${IN_NET[@]}" curl -fsS -m 5 http://127.0.0.1:9797/metrics | grep -E "^quorate_maintenance_$1"; }

# The service must repair one damaged member, and report any other fault without changing anything.
leave_to_service() {
  local service
  add_to_spec 'maintenance {\n    replace_damaged = true\n    reboot = "if-required"\n    defrag {}\n  }'
  inject_fault
  # etcd writes to its database in every round of a restart loop, before it finds the damage in its log.
  [[ $FAULT != wal-corrupt-majority ]] || for_hosts "${RUNTIME}_stop" "${BROKEN[@]}"
  [[ $FAULT == db-truncated || $FAULT == wal-corrupt ]] || cluster_state >"$WORK/before"
  [[ -e $WORK/before ]] || start_load
  "${IN_NET[@]}" "$QUORATE" -chdir="$SPEC" maintain -auto-approve -every=5s -listen=127.0.0.1:9797 </dev/null &
  service=$!
  on_exit stop_child "$service"
  if [[ -e $WORK/before ]]; then
    retry 120 "the service reports the fault" service_metric 'blocked.* 1$'
  else
    retry 180 "the service has replaced the member" service_metric 'successes_total.*"replace"} 1$'
  fi
  kill "$service"
  wait "$service" || fail "the service exited with $? after SIGTERM"
  if [[ -e $WORK/before ]]; then
    cluster_state | diff "$WORK/before" - || fail "the service changed the cluster"
    assert_no_output "the service's run" journal
  else
    assert_repaired
    finish_load
  fi
}
