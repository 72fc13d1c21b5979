# shellcheck shell=bash
# The data and the clients of the fault matrix. Source it after tests/matrix/repairs.sh.

# In every seeded value, so that a fault can find one in a file.
SEED_MARK=seeded-value
# A cluster in use has taken a raft snapshot, so the seed has more writes than this.
SNAPSHOT_COUNT=100

# Writes each key in a raft entry of its own, and lists the keys and values in $WORK/seed as etcdctl prints them.
write_seed() {
  local n url arguments=() body
  for ((n = 1000; n < 1020 + SNAPSHOT_COUNT; n++)); do printf 'seed/%s\n%s-%0500d\n' "$n" "$SEED_MARK" "$n"; done >"$WORK/seed"
  url=$(client_url "$INTACT")/v3/kv/put
  while read -r body; do
    arguments+=(--next -fsS -m 30 --retry 5 --retry-all-errors "${CURL_TLS[@]}" -d "$body" "$url")
  done < <(jq -cR '{key: @base64, value: (input | @base64)}' "$WORK/seed")
  "${IN_NET[@]}" curl --fail-early "${arguments[@]:1}" >/dev/null
}

has_seed() { [[ $(ctl "$1" get --prefix seed/) == "$(<"$WORK/seed")" ]]; }

enable_authentication() {
  export QUORATE_VAR_etcd_password=matrix-password
  ctl "$INTACT" user add "root:$QUORATE_VAR_etcd_password"
  ctl "$INTACT" user grant-role root root
  ctl "$INTACT" auth enable
  CTL_LOGIN=(--user "root:$QUORATE_VAR_etcd_password")
}

# The load starts after the fault, so every write that is acknowledged has to survive, even in a recovery. The writer
# cannot log in, so etcdctl takes its place under authentication.
start_load() {
  local host urls=
  for host in "${HOST_OF[@]}"; do urls+=,$(client_url "$host"); done
  if [[ $AUTH == auth ]]; then
    : >"$WORK/acknowledged"
    write_with_login "${urls#,}" &
    LOAD_PID=$!
    on_exit stop_child "$LOAD_PID"
  else
    launch_writer load "${urls#,}" --api v3 --workers 2 --readers 1 "${WRITER_TLS[@]}"
  fi
}

write_with_login() {
  local n=0
  until [[ -e $WORK/stop-load ]]; do
    n=$((n + 1))
    if "${IN_NET[@]}" "$FIXTURE/etcdctl" --endpoints "$1" "${CURL_TLS[@]}" "${CTL_LOGIN[@]}" --dial-timeout=1s \
      --command-timeout=1s put "load/$n" "$n" >/dev/null 2>&1; then echo "load/$n" >>"$WORK/acknowledged"; fi
    sleep 0.3
  done
}

# Stops the load, and checks that no acknowledged write is lost.
finish_load() {
  local host lost
  if [[ $AUTH != auth ]]; then
    wait_for 20 "a write is acknowledged" test -e "$WORK/load/ready"
    stop_writer load
    return
  fi
  wait_for 20 "a write is acknowledged" test -s "$WORK/acknowledged"
  touch "$WORK/stop-load"
  wait "$LOAD_PID"
  for host in "${HOST_OF[@]}"; do
    ctl "$host" get --prefix --keys-only load/ | sort >"$WORK/stored"
    lost=$(sort "$WORK/acknowledged" | comm -23 - "$WORK/stored" | xargs)
    assert_empty "$lost" "acknowledged writes that $host lacks"
  done
}
