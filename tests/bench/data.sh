# shellcheck shell=bash
# Large databases for the lab's members. Source it after tests/bench/lib.sh.

quota=8589934592

# make_snapshot VERSION MEGABYTES [SHAPE]: writes $WORK/large.db, with a single member on this machine. SHAPE is one of:
#   large       random values of 8 KB
#   small       random values of 100 bytes
#   kubernetes  values like those of pods, of which a compaction has turned a third into free pages
# SNAPSHOT=FILE takes that file instead.
make_snapshot() {
  local release ports etcd round=0 shape=${3:-large} options
  snapshot_version=$1
  if [[ -n ${SNAPSHOT:-} ]]; then
    ln -s "$(realpath "$SNAPSHOT")" "$WORK/large.db"
    return
  fi
  release=$("$TESTS/fixtures/get" "$1")
  mapfile -t ports < <("$TESTS/tools/free-ports" 2)
  local url=http://127.0.0.1:${ports[0]}
  "$release/etcd" --data-dir "$WORK/loader" --listen-client-urls "$url" --advertise-client-urls "$url" \
    --listen-peer-urls "http://127.0.0.1:${ports[1]}" --quota-backend-bytes "$quota" --snapshot-count 200 --unsafe-no-fsync \
    2>"$WORK/loader.log" &
  etcd=$!
  on_exit stop_child "$etcd"
  wait_for 20 "the loader serves" curl -fsS "$url/health"
  case $shape in
    large) options=(--keys 1000 --value-size 8000 --values random) ;;
    small) options=(--keys 40000 --value-size 100 --values random) ;;
    kubernetes) options=(--keys 2000 --values pods) ;;
  esac
  while (($(stat -c %s "$WORK/loader/member/snap/db") < $2 * 1000000)); do
    round=$((round + 1))
    "$LOAD" fill "$url" --prefix "/$shape/$((round % 3))/$round/" --workers 2 "${options[@]}" >/dev/null
  done
  if [[ $shape == kubernetes ]]; then
    "$release/etcdctl" --endpoints "$url" --command-timeout 10m compact --physical \
      "$("$release/etcdctl" --endpoints "$url" --command-timeout 10m del --prefix "/$shape/0/" -w json | jq .header.revision)" >/dev/null
    "$release/etcdctl" --endpoints "$url" put /registry/health ok >/dev/null
  fi
  "$release/etcdctl" --endpoints "$url" snapshot save "$WORK/large.db" >/dev/null 2>&1
  stop_child "$etcd"
  rm -rf "$WORK/loader"
}

# Gives every member the snapshot as its data, and discards what they had. They need `lab_etcd --config env` and `prepare_hosts`.
load_snapshot() {
  local host
  "${IN_NET[@]}" "$TESTS/baseline/restore.sh" "$WORK/large.db"
  for host in h1 h2 h3; do on_host "$host" "rm -rf $DATA.old"; done
  wait_for 20 "the cluster version is set" lab_cluster_version_is "${snapshot_version%.*}"
  sync
}

# Lets the lab's members hold a large database, and its hosts restore one with the script in tests/baseline.
prepare_hosts() {
  local host
  for host in h1 h2 h3; do
    # With ten million keys, a start takes longer than systemd's default of 90 s.
    on_host "$host" "sed -i '/^Type=/a TimeoutStartSec=0' \$(systemctl show -P FragmentPath $UNIT); systemctl daemon-reload"
    on_host "$host" "echo ETCD_QUOTA_BACKEND_BYTES=$quota >>/etc/default/etcd"
    on_host "$host" "install /dev/stdin ${BINARY%/*}/etcdutl" <"$("$TESTS/fixtures/get" "$snapshot_version")/etcdutl"
  done
}

# large_lab MEGABYTES SHAPE: starts three hosts whose members have that data, and imports them as the spec.
large_lab() {
  make_snapshot 3.5.37 "$1" "$2"
  "$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
  start_lab 3
  lab_etcd 3.5.37 --config env
  prepare_hosts
  load_snapshot
  import_lab bench
  add_to_cluster "release { url = \"file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz\" }"
  # Caches the release, as an earlier command would have.
  run_expect 0 quorate plan -replace=h3
}

# timed_quorate ARG...: runs a command, sets TOOK to its seconds, and prints its profile.
timed_quorate() {
  local begin=$EPOCHREALTIME ending
  "${IN_NET[@]}" "$QUORATE" -chdir="$SPEC" "$@" -json >"$WORK/events" 2>"$WORK/errors" </dev/null ||
    fail "$1: $(tail -n 3 "$WORK/events" "$WORK/errors")"
  ending=$EPOCHREALTIME
  # shellcheck disable=SC2034 # for the caller
  TOOK=$(seconds_since "$begin")
  print_profile "$begin" "$ending" "$WORK/events"
}
