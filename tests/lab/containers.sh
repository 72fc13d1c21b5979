# shellcheck shell=bash
# Shared helpers for labs with container engines (`up N --containers`). Source it after tests/lab/lib.sh.
# shellcheck disable=SC2154 # lab_dir is from lib.sh

# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../fixtures/lib.sh"

# shellcheck disable=SC2034 # used by the scripts that source this
lab_engine_packages=containerd,runc,docker.io,podman,iptables,procps,catatonit

# The hosts see the fixtures read-only at this path, so programs and images are never copied to them.
lab_fixtures=/opt/fixtures

# Prints the path on a host of a file in the fixtures.
lab_fixture_path() { echo "$lab_fixtures/${1#"$fixtures_cache"/}"; }

# lab_configure_engines ROOTFS: adapts each host's overlay and nspawn options to container engines, before it boots.
lab_configure_engines() {
  local rootfs=$1 host disk units link store
  mkdir -p "$fixtures_cache"
  "$fixtures_here/../tools/pki" "$lab_dir/registry/pki" "registry:${fixtures_registry%:*}"
  for host in $(lab_hosts); do
    disk=$lab_dir/hosts.d/$host units=$disk/upper/etc/systemd/system
    # runc creates a session keyring.
    printf '%s\n' --system-call-filter=@keyring "--bind-ro=$fixtures_cache:$lab_fixtures" >"$disk/nspawn-options"
    # The engines use overlayfs, which does not stack on the host's own overlay.
    for store in containerd docker containers; do
      mkdir "$disk/$store"
      echo "--bind=$disk/$store:/var/lib/$store" >>"$disk/nspawn-options"
    done
    # Debian starts every engine at boot. Hide those links with overlayfs whiteouts.
    find "$rootfs/etc/systemd/system" -path '*.wants/*' \( -name 'docker*' -o -name 'containerd*' -o -name 'podman*' \) \
      -printf '%P\n' | while read -r link; do
      mkdir -p "$units/${link%/*}"
      mknod "$units/$link" c 0 0
    done
    install -D -m 644 "$lab_dir/registry/pki/ca.crt" "$disk/upper/etc/ssl/certs/lab-registry.pem"
    install -D -m 644 "$fixtures_here/../lab/host/lab-cgroups.service" "$units/lab-cgroups.service"
    mkdir -p "$units/sysinit.target.wants"
    ln -s ../lab-cgroups.service "$units/sysinit.target.wants/"
  done
}

lab_needs_engines() {
  lab_needs_root
  [[ -d $lab_dir/registry ]] || lab_die "the lab has no container engines: boot it with up N --containers"
}

# lab_in_parallel CMD HOST...: runs `CMD HOST` for all HOSTs at once, and exits if any fails.
lab_in_parallel() {
  local command=$1 host pid pids=() failed=
  shift
  for host in "$@"; do
    "$command" "$host" </dev/null &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do wait "$pid" || failed=yes; done
  [[ -z $failed ]] || lab_die "$command failed"
}

# lab_image_file IMAGE: prints the path of IMAGE, which is a name for tests/fixtures/image or a file from make-image.
lab_image_file() { if [[ -f $1 ]]; then echo "$1"; else "$fixtures_here/image" "$1"; fi; }

# lab_load_images HOST containerd|docker|podman IMAGE...
lab_load_images() {
  local host=$1 load image file
  case $2 in
    containerd) load='ctr -n k8s.io images import -' ;;
    docker | podman) load="$2 load -q" ;;
    *) lab_die "the engine must be containerd, docker or podman, not $2" ;;
  esac
  for image in "${@:3}"; do
    file=$(lab_image_file "$image")
    if [[ $file == "$fixtures_cache"/* ]]; then
      lab_ssh "$host" "$load <$(lab_fixture_path "$file")" </dev/null
    else
      lab_ssh "$host" "$load" <"$file"
    fi >/dev/null
  done
}

# lab_start_engine HOST containerd|docker IMAGE...: enables and starts an engine with the IMAGEs. Loading one takes
# seconds, so a new host gets a cached copy of an engine's store that has them.
lab_start_engine() {
  local host=$1 engine=$2 store=$lab_dir/hosts.d/$1/$2 image files=() cacheable=yes
  for image in "${@:3}"; do
    files+=("$(lab_image_file "$image")")
    [[ ${files[-1]} == "$fixtures_cache"/* ]] || cacheable=
  done
  if [[ -n $cacheable && -z $(ls -A "$store") ]]; then
    local cached
    cached=$lab_cache/stores/$engine-$(echo "${files[*]}" | cat - "$lab_dir/hosts.d/base/var/lib/dpkg/status" | sha256sum | cut -c1-12)
    fixtures_once "$cached" lab_save_store "$host" "$engine" "${files[*]}"
    [[ -n $(ls -A "$store") ]] || lab_link_tree "$cached" "$store"
    files=()
  fi
  lab_ssh "$host" systemctl --quiet enable --now "$engine"
  lab_load_images "$host" "$engine" "${files[@]}"
}

# Prints a script that installs Compose on a host.
lab_compose_script() {
  local bin plugins=/usr/local/lib/docker/cli-plugins
  bin=$("$fixtures_here/conda" "docker-compose=$fixtures_compose")
  echo "mkdir -p $plugins && ln -sf $(lab_fixture_path "$bin")/docker-compose $plugins/"
}

# lab_save_store HOST ENGINE "FILE..." DIR: loads the images, and saves the parts of the store that hold them.
lab_save_store() {
  lab_ssh "$1" systemctl start "$2"
  # shellcheck disable=SC2086 # a list, split on purpose
  lab_load_images "$1" "$2" $3
  lab_ssh "$1" systemctl --quiet stop docker.socket docker containerd
  lab_link_tree "$lab_dir/hosts.d/$1/$2" "$4"
  rm -rf "$4/network"
}

# lab_link_tree FROM TO: copies a tree, but hard-links the large files, which are layers and programs that never change.
lab_link_tree() {
  local large=(-type f -size +8M) file
  mkdir -p "$2"
  (cd "$1" && find . ! \( "${large[@]}" \) -print0 | tar --null --no-recursion -T - -cf -) | tar -C "$2" --numeric-owner -xpf -
  find "$1" "${large[@]}" -printf '%P\n' | while read -r file; do
    ln "$1/$file" "$2/$file" 2>/dev/null || cp -p "$1/$file" "$2/$file"
  done
}

# lab_install_kubelet HOST CGROUP_DRIVER IMAGE...: starts containerd with the IMAGEs, and installs kubeadm and kubelet.
# kubelet is enabled, but not started.
lab_install_kubelet() {
  local host=$1 driver=$2 bin
  bin=$("$fixtures_here/conda" "kubernetes-node=$fixtures_kubernetes")
  lab_ssh "$host" 'cat >/usr/local/sbin/before-kubelet' <"$fixtures_here/../lab/host/before-kubelet"
  lab_ssh "$host" sh -s -- "$(lab_fixture_path "$bin")" "$fixtures_registry/pause:$fixtures_pause" "$driver" \
    <"$fixtures_here/../lab/host/install-kubelet"
  lab_start_engine "$host" containerd pause "${@:3}"
}

# Prints the start of a KubeletConfiguration. The disk is the machine's, so its usage must neither evict pods nor remove
# images.
lab_kubelet_configuration() {
  cat <<CONFIG
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
failSwapOn: false
resolvConf: ""
evictionHard: {nodefs.available: "0%", imagefs.available: "0%", nodefs.inodesFree: "0%"}
imageGCHighThresholdPercent: 100
CONFIG
}

# lab_kubeadm_configuration HOST ETCD_VERSION [NAME=VALUE...]: prints kubeadm's configuration, with extra etcd flags.
# It names the Kubernetes version, so that kubeadm does not ask the internet. $LAB_KUBEADM_EXTRA adds to the ClusterConfiguration.
lab_kubeadm_configuration() {
  local setting
  cat <<CONFIG
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
nodeRegistration:
  name: $1
  criSocket: unix:///run/containerd/containerd.sock
  imagePullPolicy: Never
  taints: []
  ignorePreflightErrors: [SystemVerification]
localAPIEndpoint: {advertiseAddress: $(lab_address "$1")}
skipPhases: [addon]
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v$fixtures_kubernetes
imageRepository: $fixtures_registry
${LAB_KUBEADM_EXTRA:-}
CONFIG
  if [[ $2 == external ]]; then
    printf 'etcd:\n  external:\n    endpoints: ["%s"]\n' "${LAB_ETCD_ENDPOINTS//,/\", \"}"
    printf '    %s: /etc/kubernetes/pki/external/%s\n' caFile ca.crt certFile client.crt keyFile client.key
    return
  fi
  cat <<CONFIG
etcd:
  local:
    imageTag: $2-0
    extraArgs:
CONFIG
  for setting in "${@:3}"; do printf '    - {name: %s, value: "%s"}\n' "${setting%%=*}" "${setting#*=}"; done
}

# lab_write_etcd_env SCHEME PKI HOST...: writes LAB_DIR/etcd.env as install-etcd does. PKI has ca.crt and client.*.
lab_write_etcd_env() {
  local scheme=$1 pki=$2 host endpoints=
  for host in "${@:3}"; do endpoints+=",$scheme://$(lab_address "$host"):2379"; done
  printf 'ENDPOINTS=%q\nDATA=/var/lib/etcd\n' "${endpoints#,}" >"$lab_dir/etcd.env"
  if [[ $scheme == https ]]; then
    printf 'CURL_TLS=(--cacert %q --cert %q --key %q)\n' "$pki"/{ca.crt,client.crt,client.key}
    printf 'WRITER_TLS=(--ca %q --cert %q --key %q)\n' "$pki"/{ca.crt,client.crt,client.key}
  else
    printf 'CURL_TLS=()\nWRITER_TLS=()\n'
  fi >>"$lab_dir/etcd.env"
}

# Writes LAB_DIR/etcd.env for kubeadm's etcd on the given hosts, with the first one's client certificate.
lab_write_kubeadm_env() {
  local pki=$lab_dir/pki/kubeadm
  mkdir -p "$pki"
  lab_ssh "$1" tar -C /etc/kubernetes/pki/etcd -cf - ca.crt healthcheck-client.{crt,key} |
    tar -C "$pki" --transform s/healthcheck-// -xf -
  lab_write_etcd_env https "$pki" "$@"
}

# lab_await_etcd SECONDS: fails unless every endpoint in LAB_DIR/etcd.env becomes healthy in time.
# shellcheck disable=SC2153 # from etcd.env
lab_await_etcd() {
  local url deadline=$((SECONDS + $1))
  # shellcheck source=/dev/null
  . "$lab_dir/etcd.env"
  for url in ${ENDPOINTS//,/ }; do
    until lab_net curl -fsS -m 2 "${CURL_TLS[@]}" "$url/health" >/dev/null 2>&1; do
      ((SECONDS < deadline)) || { lab_log "$url is not healthy after $1 s" && return 1; }
      sleep 0.3
    done
  done
}
