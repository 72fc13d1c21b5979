#!/usr/bin/env bash
# Runs every command on a TLS cluster whose units start etcd in three ways: by a wrapper script, with `docker run` and
# other paths in the container, and with podman.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support containers container-life

start_lab 3 --tls --containers
lab_install containers 3.5.37 kubespray,docker,podman --tls --set enable-v2=false
"$TESTS/lab/registry" 3.6.18
each_lab_host on_host_first 'systemctl stop etcd'
starts_from_import 'runtime "container" { unit = "etcd.service" }'
import_lab units

# refused_after_edit FILE SED-SCRIPT WORD...: edits a file on h1, and undoes that after the plan has been refused.
refused_after_edit() {
  on_host h1 "cp -p $1 /root/saved && sed -i '$2' $1"
  declare_version 3.6.18
  plan_refused "${@:3}"
  declare_version 3.5.37
  run_expect 2 quorate drift
  on_host h1 "mv /root/saved $1"
}
log "files with which a new container would lose the data, or keep the old image"
refused_after_edit /usr/local/bin/etcd 's|-v /var/lib/etcd:|-v /srv/other:|' "/srv/other"
refused_after_edit /usr/local/bin/etcd '/-v .var.lib.etcd/d' data-dir-as-declared "on no volume"
# shellcheck disable=SC2016 # for the wrapper script
refused_after_edit /usr/local/bin/etcd 's/etcd:3.5.37-0/etcd:$TAG/; 1a TAG=3.5.37-0' container-replaceable "without variables"

container_life
removes_a_member
