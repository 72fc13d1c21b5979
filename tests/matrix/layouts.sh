# shellcheck shell=bash
# The layouts of the fault matrix, and the runtimes under them. Source it after tests/matrix/hosts.sh.
#
# A layout sets options for its runtime. A runtime has these functions, of which all but the first two take a host:
#
#   boot VERSION...  starts a lab             pid          prints the pid of the running member
#   install          starts the cluster       stop         stops the member, so that nothing restarts it
#   prepare          readies an empty host    log          prints what the member has logged in this case
#   reset            undoes a case            definition   prints the files that start the member
#                                             is_enabled   succeeds if a reboot would start the member

# etcd options as NAME=VALUE.
SETTINGS=()
INSTALL_OPTIONS=()
ACCOUNT=root
OLD_SYSTEMD=

layout_flags() { INSTALL_OPTIONS=(--config flags); }
layout_env() { INSTALL_OPTIONS=(--config env); }
layout_file() {
  INSTALL_OPTIONS=(--config file)
  # The writer needs the gateway, which a config file may turn off by default.
  SETTINGS+=(enable-grpc-gateway=true)
}
# Debian's unit sets these two variables. etcd ignores them if it has a config file.
layout_file_vars() {
  layout_file
  INSTALL_OPTIONS+=(--unit-line Environment=ETCD_NAME=%H --unit-line Environment=ETCD_DATA_DIR=/var/lib/etcd/default)
}
layout_systemd_219() { layout_env && OLD_SYSTEMD=yes; }
layout_non_root() { layout_env && ACCOUNT=etcd; }
layout_mount() { layout_flags && DISK=$DATA; }
layout_static_pod() { :; }
# The kinds of tests/lab/install-containers.
layout_container_unit() { KINDS=podman,docker,docker; }
layout_compose() { KINDS=compose-env; }
layout_bare() { KINDS=bare-podman,bare-docker,bare-docker; }
layout_external() { layout_env; }

systemd_boot() { start_lab $((${#MEMBERS[@]} + ${#SPARES[@]})) --tls; }

systemd_prepare() {
  local script='set -e'
  [[ $ACCOUNT == root ]] || script+="; id $ACCOUNT >/dev/null 2>&1 || useradd --system --user-group $ACCOUNT"
  [[ $DISK != "$DATA" ]] || script+="; chmod 700 $DATA; mkdir -m 700 $DATA/lost+found"
  [[ -z $OLD_SYSTEMD ]] ||
    script+='; cd /usr/local/bin; install /dev/stdin systemctl; ln systemctl journalctl; ln systemctl systemd-run'
  at "$1" "$script" <"$TESTS/lab/systemd-219"
  if [[ " ${MEMBERS[*]} " == *" $1 "* ]]; then
    link_binaries "$1"
  elif [[ $TLS == tls ]]; then
    tar -cf - -C "$LAB_DIR/pki" ca.crt -C "$1" . |
      at "$1" "mkdir -p /etc/etcd/pki && tar -C /etc/etcd/pki --no-overwrite-dir -xf - && chown -R $ACCOUNT: /etc/etcd/pki"
  fi
}

# Each version is copied to a host only once.
# shellcheck disable=SC2153 # from the table
link_binaries() {
  local kept=/opt/matrix/$VERSION
  at "$1" "test -d $kept" || tar -C "$FIXTURE" -chf - etcd etcdctl |
    at "$1" "mkdir -p $kept.part && tar -C $kept.part --no-same-owner -xf - && mv $kept.part $kept"
  at "$1" "ln $kept/* /usr/local/bin/"
}

systemd_install() {
  local setting options=(--keep-binary --hosts "${MEMBERS[*]}" --data "$DATA" --user "$ACCOUNT" "${INSTALL_OPTIONS[@]}")
  [[ $TLS != tls ]] || options+=(--tls)
  for setting in "${SETTINGS[@]}"; do options+=(--set "$setting"); done
  lab_etcd "$VERSION" "${options[@]}"
}

systemd_reset() {
  at "$1" 'rm -f /usr/local/bin/{systemctl,journalctl,systemd-run}
    systemctl kill --signal=KILL "etcd*" "quorate*"
    systemctl --quiet stop "etcd*" "quorate*"
    rm -rf /{etc,run}/systemd/system/{,multi-user.target.wants/}etcd* /usr/local/bin/{,.}etcd* /etc/etcd /etc/default/{,.}etcd*
    systemctl daemon-reload && systemctl reset-failed'
}

systemd_pid() { at "$1" /usr/bin/systemctl show -p MainPID --value etcd | grep -vx 0; }
systemd_stop() { at "$1" 'systemctl --no-block stop etcd; systemctl kill --signal=KILL etcd 2>/dev/null; systemctl stop etcd'; }
systemd_log() { at "$1" "/usr/bin/journalctl --no-pager -o short-precise -u etcd --since=@$INSTALLED_AT"; }
systemd_definition() { at "$1" 'systemctl cat etcd; systemctl is-enabled etcd; cat /etc/default/etcd /etc/etcd/*.yml; true' 2>/dev/null; }
systemd_is_enabled() { at "$1" systemctl --quiet is-enabled etcd; }

MANIFEST=/etc/kubernetes/manifests/etcd.yaml
PARKED=/etc/kubernetes/etcd.yaml.quorate-stopped

# The hosts keep kubelet, the images and the certificates from this first cluster. Each case only writes new manifests.
pods_boot() {
  local version host preload=()
  for version in "${@:2}"; do preload+=(--preload "$version"); done
  start_lab $((${#MEMBERS[@]} + ${#SPARES[@]})) --containers
  lab_install static-pods "$1" --hosts "${MEMBERS[*]}" "${preload[@]}"
  for host in "${MEMBERS[@]}"; do mark_used "$host"; done
  for host in "${SPARES[@]}"; do at "$host" systemctl stop kubelet; done
}

pods_prepare() { at "$1" systemctl start kubelet; }

pods_install() {
  local host
  # The assignment keeps the file from changing DATA.
  # shellcheck source=/dev/null
  DATA=$DATA . "$LAB_DIR/etcd.env"
  # A new token makes a new pod, which does not inherit the restart delay of an earlier case.
  SETTINGS+=("initial-cluster-token=case-$$")
  for_hosts write_manifest "${MEMBERS[@]}"
  for host in "${MEMBERS[@]}"; do retry 60 "$host is healthy" request "$(client_url "$host")/health"; done
}

write_manifest() {
  local setting
  for setting in "${SETTINGS[@]}"; do printf '    - {name: %s, value: "%s"}\n' "${setting%%=*}" "${setting#*=}"; done |
    at "$1" "sed 's|imageTag: .*|imageTag: $VERSION-0\n    dataDir: $DATA|' /root/kubeadm.yaml - >/root/case.yaml &&
      kubeadm init phase etcd local --config /root/case.yaml >/dev/null"
}

pods_reset() {
  at "$1" 'rm -rf /etc/kubernetes/manifests/* /etc/kubernetes/{,.}etcd*'
  retry 60 "the pod on $1 is gone" pod_is_gone "$1"
  at "$1" 'rm -rf /var/log/pods/*'
  [[ " ${MEMBERS[*]} " == *" $1 "* ]] || at "$1" systemctl stop kubelet
}
# Kills the member, because a graceful stop takes seconds without quorum.
pod_is_gone() {
  local pid
  for pid in $(pods_pid "$1"); do at "$1" kill -9 "$pid"; done
  exits_with 1 at "$1" pidof etcd pause
}

pods_pid() { at "$1" pidof etcd; }
pods_stop() {
  at "$1" mv "$MANIFEST" "$PARKED"
  retry 60 "the pod on $1 is gone" pod_is_gone "$1"
}
pods_log() { at "$1" 'cat /var/log/pods/*etcd*/etcd/*.log'; }
pods_definition() { at "$1" "tail -v -n +1 $MANIFEST $PARKED; true" 2>/dev/null; }
pods_is_enabled() { at "$1" test -f "$MANIFEST"; }

containers_boot() {
  start_lab $((${#MEMBERS[@]} + ${#SPARES[@]})) --tls --containers
  install_engines --podman h1 "$@"
}

containers_prepare() {
  tar -cf - -C "$LAB_DIR/pki" ca.crt -C "$1" . | at "$1" 'mkdir -p /etc/ssl/etcd/ssl && tar -C /etc/ssl/etcd/ssl -xf -'
}

containers_install() {
  local setting options=(--keep-images --hosts "${MEMBERS[*]}" --data "$DATA")
  [[ $TLS != tls ]] || options+=(--tls)
  for setting in "${SETTINGS[@]}"; do options+=(--set "$setting"); done
  DATA=$DATA lab_install containers "$VERSION" "$KINDS" "${options[@]}"
}

# for_containers HOST COMMAND...: runs an engine's command on each of its containers.
for_containers() {
  at "$1" "for engine in docker $([[ $1 != h1 ]] || echo podman); do \$engine ps -aq | xargs -rn 1 \$engine ${*:2}; done 2>&1"
}

removes_containers() { prints_nothing for_containers "$1" rm -f; }

containers_reset() {
  at "$1" 'systemctl --no-block stop etcd 2>/dev/null; pkill -KILL -x etcd; true'
  # The engine may be restarting a container just then.
  wait_for 30 "$1 has no containers" removes_containers "$1"
  systemd_reset "$1"
  at "$1" 'rm -rf /opt/etcd /etc/ssl/etcd'
}

containers_pid() { at "$1" pidof etcd; }
containers_stop() {
  at "$1" 'systemctl stop etcd 2>/dev/null' || for_containers "$1" stop -t 0 >/dev/null
}
containers_log() { systemd_log "$1" && for_containers "$1" logs; }
containers_definition() {
  at "$1" 'systemctl cat etcd; systemctl is-enabled etcd; cat /opt/etcd/compose.yaml; true' 2>/dev/null
  [[ $LAYOUT == container-unit ]] || for_containers "$1" inspect --format "'{{.Name}} {{.Config.Cmd}} {{.HostConfig.RestartPolicy.Name}}'"
}
containers_is_enabled() {
  if [[ $LAYOUT == container-unit ]]; then systemd_is_enabled "$1"; else containers_definition "$1" | grep -E '] (always|unless-stopped)$' >/dev/null; fi
}
