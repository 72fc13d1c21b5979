#!/usr/bin/env bash
# Takes Compose files as projects publish them through import, backup, restore and upgrade, unchanged. Three members on one host have no
# published port and share their image through an anchor. Other files have a member next to its application, and a start script.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers

start_lab 1 --containers
install_engines 3.5.37 3.6.18 pause
IMAGE=10.77.0.1:5000/etcd

# start_project NAME: starts the Compose file on stdin, and imports it.
start_project() {
  [[ -z ${DIR-} ]] || on_host h1 "cd $DIR && docker compose --progress quiet down -t 0" </dev/null
  DIR=/opt/$1
  on_host h1 "mkdir -p $DIR && cd $DIR && cat >docker-compose.yml && docker compose --progress quiet up -d"
  wait_for 60 "etcd accepts writes" compose_etcdctl put fruit apple
  wait_for 60 "the cluster version is set" has_cluster_version
  on_host h1 "cp $DIR/docker-compose.yml /root/published.yml"
  import_lab "$1"
  assert_contains "$(<"$SPEC/cluster.hcl")" "compose_file = \"$DIR/docker-compose.yml\""
  allow_downtime
  run_expect 0 quorate status
}
compose_etcdctl() { on_host h1 "cd $DIR && docker compose exec -T etcd etcdctl $*"; }
# If a member starts late, the version is 3.0 at first, and a follower logs the update in other words.
has_cluster_version() {
  on_host h1 "cd $DIR && docker compose logs etcd" | grep -E '("cluster-version"|updated cluster version.*"to"):"3.5'
}
changes() { on_host h1 "diff /root/published.yml $DIR/docker-compose.yml" | sed -n 's/^> *//p' || true; }
assert_runs() { assert_eq "$(compose_etcdctl endpoint status "${@:3}" | grep -c ", $2,")" "$1" "members that run $2"; }
restores() {
  run_expect 0 quorate backup
  compose_etcdctl put fruit pear >/dev/null
  run_expect 0 quorate restore -auto-approve "$(quorate backup list -json | jq -r '.backups[-1].id')"
  assert_eq "$(compose_etcdctl get --print-value-only fruit)" apple "the restored value"
}

log "three members on one host"
start_project three < <(
  # shellcheck disable=SC2016 # for Compose
  printf 'x-member: &member\n  image: %s:${TAG:-3.5.37-0}\n  entrypoint: /usr/local/bin/etcd\nservices:\n' "$IMAGE"
  for name in etcd second third; do
    printf '  %s:\n    <<: *member\n    volumes: ["%s:/store"]\n    command:\n' "$name" "$name"
    printf '      - --%s\n' "name=$name" data-dir=/store listen-{client-urls=http://0.0.0.0:2379,peer-urls=http://0.0.0.0:2380} \
      "advertise-client-urls=http://$name:2379" "initial-advertise-peer-urls=http://$name:2380" \
      initial-cluster=etcd=http://etcd:2380,second=http://second:2380,third=http://third:2380
  done
  echo 'volumes: {etcd: , second: , third: }'
)
change_version 3.6.18
assert_runs 3 3.6.18 --cluster
assert_eq "$(changes)" "image: $IMAGE:\${TAG:-3.6.18-0}" "changed lines"
restores
run_expect 0 quorate apply -auto-approve -replace=second
run_expect 0 quorate drift
on_host h1 "cd $DIR && docker compose --progress quiet stop"
starts_from_import 'container = "third"'

log "a member next to its application, with the tag in .env"
on_host h1 "mkdir /opt/vectors && echo TAG=3.5.37-0 >/opt/vectors/.env"
start_project vectors <<FILE
services:
  etcd:
    container_name: vectors-etcd
    image: $IMAGE:\${TAG}
    environment:
      - ETCD_QUOTA_BACKEND_BYTES=4294967296
    volumes:
      - \${STORE:-.}/volumes/etcd:/etcd
    command: etcd -listen-client-urls http://0.0.0.0:2379 -advertise-client-urls=http://127.0.0.1:2379 --data-dir /etcd
  app:
    image: 10.77.0.1:5000/pause:3.10.1
    depends_on: [etcd]
FILE
app=$(on_host h1 pgrep -x pause)
restores
on_host h1 "echo '    labels: [\"release=\${TAG}\"]' >>$DIR/docker-compose.yml"
declare_version 3.6.18
plan_refused container-replaceable "also uses the variable TAG"
on_host h1 "cp /root/published.yml $DIR/docker-compose.yml"
apply_spec
assert_runs 1 3.6.18
assert_eq "$(changes) $(on_host h1 cat "$DIR/.env")" " TAG=3.6.18-0" "the files"
assert_eq "$(on_host h1 pgrep -x pause)" "$app" "the application's process"

log "a start script with its own variables, in the layout of Bitnami's images"
load_scripted_image() {
  local root=$WORK/image-$1 programs library
  programs=$("$TESTS/fixtures/get" "$1")
  install -D -t "$root/opt/bitnami/etcd/bin" "$programs"/etcd* /bin/bash
  install -d -m 775 "$root/bitnami/etcd"
  for library in $({ ldd /bin/bash "$programs/etcd" || true; } 2>/dev/null | grep -o '/lib[^ ]*'); do install -D "$library" "$root$library"; done
  install -D /dev/stdin "$root/opt/bitnami/scripts/etcd/run.sh" <<'SCRIPT'
#!/opt/bitnami/etcd/bin/bash
export ETCD_DATA_DIR=/bitnami/etcd/data ETCD_ON_K8S=no ETCD_NAME=${ETCD_NAME:-} ETCD_CERT_FILE=${ETCD_CERT_FILE:-} ETCD_AUTO_TLS=false
exec etcd "$@"
SCRIPT
  tar -C "$root" -cf - . | on_host h1 "docker import -c 'USER 1001' -c 'ENV PATH=/opt/bitnami/etcd/bin' \
    -c 'CMD [\"/opt/bitnami/scripts/etcd/run.sh\"]' - 10.77.0.1:5000/bitnami/etcd:$1" >/dev/null
}
load_scripted_image 3.5.37
load_scripted_image 3.6.18
start_project gateway <<FILE
services:
  etcd:
    image: 10.77.0.1:5000/bitnami/etcd:3.5.37
    restart: always
    environment:
      ETCD_LISTEN_CLIENT_URLS: "http://0.0.0.0:2379"
      ETCD_ADVERTISE_CLIENT_URLS: "http://etcd:2379"
      ETCD_ENABLE_V2: "true"
    volumes: ["keys:/bitnami/etcd"]
    ports: ["2379:2379/tcp"]
volumes: {keys: }
FILE
restores
change_version 3.6.18
assert_runs 1 3.6.18
on_host h1 "cd $DIR && docker compose --progress quiet stop"
run_expect 1 quorate recover -auto-approve
assert_contains "$OUT$ERR" start-script

log "with peers, the script of 3.6 would delete the data after a failed start, so it has to be bypassed first"
start_project peers < <(
  echo services:
  for name in etcd second third; do
    printf '  %s:\n    image: 10.77.0.1:5000/bitnami/etcd:3.5.37\n    volumes: ["%s:/bitnami/etcd"]\n    environment:\n' "$name" "$name"
    printf '      - ETCD_%s\n' "NAME=$name" LISTEN_{CLIENT_URLS=http://0.0.0.0:2379,PEER_URLS=http://0.0.0.0:2380} \
      "ADVERTISE_CLIENT_URLS=http://$name:2379" "INITIAL_ADVERTISE_PEER_URLS=http://$name:2380" \
      INITIAL_CLUSTER=etcd=http://etcd:2380,second=http://second:2380,third=http://third:2380
  done
  echo 'volumes: {etcd: , second: , third: }'
)
declare_version 3.6.18
plan_refused start-script "etcd --data-dir=/bitnami/etcd/data"
on_host h1 "cd $DIR && sed -i '/image:/a\\    entrypoint: etcd --data-dir=/bitnami/etcd/data' docker-compose.yml &&
  docker compose --progress quiet up -d"
wait_for 60 "the cluster is healthy" quorate status
apply_spec
assert_runs 3 3.6.18 --cluster
assert_eq "$(compose_etcdctl get --print-value-only fruit)" apple "the value"
