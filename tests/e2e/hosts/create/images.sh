#!/usr/bin/env bash
# Creates, upgrades, destroys and restores a cluster with TLS: as static pods, or in containers of Docker or podman.
# suite: nightly pod
# suite: nightly docker
# suite: nightly podman
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support containers rebuild

start_lab 3 --containers
"$TESTS/lab/registry" 3.5.37 3.6.18
kind=$1
if [[ $kind == pod ]]; then
  lab_install static-pods 3.5.37 --hosts h1
  on_host h1 'rm /etc/kubernetes/manifests/etcd.yaml; while pgrep -x etcd; do sleep 1; done; rm -r /var/lib/etcd'
  runtime='runtime "static_pod" { adopt = false }'
else
  load=lab_start_engine
  [[ $kind != podman ]] || load=lab_load_images
  for host in h1 h2 h3; do lab_function "$load" "$host" "$kind" 3.5.37; done
  runtime=$(printf 'runtime "container" {\n adopt = false\n engine = "%s"\n  }' "$kind")
fi
SPEC=$WORK/spec
mkdir "$SPEC"
run_expect 0 quorate cert init
cat >"$SPEC/cluster.hcl" <<SPEC
cluster "new" {
  version = "3.5.37"
  connection "ssh" { config_file = "$LAB_DIR/ssh_config" }
  $runtime
  release { image = "10.77.0.1:5000/etcd:\${version}-0" }
  rollout { soak = "0s" }
  certificates {
    ca_cert = file("ca.pem")
    ca_key  = file("ca-key.pem")
    peer {
      ca_cert = file("ca-peer.pem")
      ca_key  = file("ca-peer-key.pem")
    }
  }
  member "h1" { address = "10.77.0.11" }
  member "h2" { address = "10.77.0.12" }
  member "h3" { address = "10.77.0.13" }
}
SPEC
run_expect 0 quorate cert client app
ENDPOINTS=https://10.77.0.11:2379
CURL_TLS=(--cacert "$SPEC/ca.pem" --cert "$SPEC/app.pem" --key "$SPEC/app-key.pem")

apply_spec
lab_etcdctl put kept yes
run_expect 0 quorate apply -auto-approve -replace=h3
change_version 3.6.18
back_up

run_expect 0 quorate destroy -auto-approve
for host in h1 h2 h3; do
  assert_fails 1 "etcd runs on $host" on_host "$host" pgrep -x etcd
  assert_fails 1 "$host has the unit" on_host "$host" systemctl cat etcd
  on_host "$host" 'test ! -e /var/lib/etcd/member && test ! -e /etc/kubernetes/manifests/etcd.yaml'
done
run_expect 2 quorate status
assert_contains "$OUT" "was destroyed"

run_expect 0 quorate restore -auto-approve "$BACKUP"
assert_rebuilt
