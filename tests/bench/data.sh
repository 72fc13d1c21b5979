# shellcheck shell=bash
# Large databases for the lab's members. Source it after tests/bench/lib.sh.

quota=8589934592

# make_snapshot VERSION MEGABYTES [SHAPE]: writes $WORK/large.db, with a single member on this machine. SHAPE is one of:
#   large       random values of 8 KB
#   small       random values of 100 bytes
#   kubernetes  values like those of pods, of which a compaction has turned a third into free pages
make_snapshot() {
  local release ports etcd round=0 shape=${3:-large} options
  snapshot_version=$1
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

# Gives every member the snapshot as its data, and discards what they had. They need `lab_etcd --config env`.
load_snapshot() {
  local host
  for host in h1 h2 h3; do on_host "$host" "echo ETCD_QUOTA_BACKEND_BYTES=$quota >>/etc/default/etcd"; done
  "${IN_NET[@]}" "$TESTS/baseline/restore.sh" "$WORK/large.db"
  for host in h1 h2 h3; do on_host "$host" "rm -rf $DATA.old"; done
  wait_for 20 "the cluster version is set" lab_cluster_version_is "${snapshot_version%.*}"
  sync
}
