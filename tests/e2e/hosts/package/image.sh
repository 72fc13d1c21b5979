#!/usr/bin/env bash
# Docker and podman load the image, and each upgrades a cluster with the install page's alias: under a user ID that the
# image does not know, and with a key that only the SSH agent has. The image's SBOM lists the packages that syft finds.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support package

image=localhost/quorate:$(quorate_version)
load=$(install_command "docker load")
linux_alias=$(install_command /run/agent.sock)
macos_alias=$(install_command /run/host-services)

# start_agent USER SOCKET: starts an agent on h4 that has the key of the account deploy.
start_agent() {
  on_host h4 systemd-run --quiet --uid="$1" ssh-agent -D -a "$2"
  wait_for 10 "the agent's socket" on_host h4 test -S "$2"
  on_host h4 "SSH_AUTH_SOCK=$2 ssh-add -q -" <"$LAB_DIR/id_deploy"
}

# with_alias ALIAS COMMAND: runs COMMAND as deploy on h4, on a terminal and in the spec's directory.
with_alias() {
  local script
  script=$(printf '%s\n' 'export SSH_AUTH_SOCK=/home/deploy/agent.sock' 'shopt -s expand_aliases' 'cd prod' "$1" "$2")
  "${IN_NET[@]}" ssh -tt -F "$LAB_DIR/ssh_config" deploy-h4 "$script"
}

# debian_packages SYFT_ARGUMENT...
debian_packages() {
  TMPDIR=$WORK "$SYFT" "$@" -q -o json | jq -r '.artifacts[] | select(.type == "deb") | "\(.name) \(.version)"' | sort
}

use_syft
# The lab installs mmdebstrap, which also builds the image.
start_lab 4 --containers
run_expect 0 "$REPO/.ci/package" --out "$WORK/dist" --binary "$QUORATE" image

log "the SBOM"
gzip -dc "$WORK"/dist/*.tar.gz >"$WORK/image.tar"
found=$(debian_packages scan --from docker-archive "$WORK/image.tar")
sbom=$(echo "$WORK"/dist/*.cdx.json)
assert_contains "$found" openssh-client
assert_eq "$(debian_packages convert "$sbom")" "$found" "the Debian packages"

log "load on h4"
tar -C "$WORK" -cf - dist | on_host h4 tar -xf -
on_host h4 systemctl start docker
on_host h4 usermod -aG docker deploy
run_expect 0 on_host h4 "cd dist && $load"
run_expect 0 on_host h4 "cd dist && ${load/docker/podman}"

log "the default user, the tools and a read-only root"
in_image() { on_host h4 "docker run --rm --entrypoint sh $image -c '$1'"; }
assert_eq "$(in_image 'id -u')" 65532 "the default user"
run_expect 0 in_image 'type ssh ip unshare nsenter setsid flock timeout'
run_expect 0 in_image 'grep -q CERTIFICATE /etc/ssl/certs/ca-certificates.crt'
run_expect 1 on_host h4 docker run --rm --read-only "$image" -version
assert_contains "$ERR" "--tmpfs /tmp"
run_expect 0 on_host h4 docker run --rm --read-only --tmpfs /tmp "$image" -version
assert_eq "$OUT" "$("$QUORATE" -version)" "the image's version"

lab_etcd 3.5.33 --hosts "h1 h2 h3"
use_spec prod adopt <<<'releases = "/spec/releases"'
# The spec names no login and no key.
sed -i 's/config_file = "ssh_config"/become = "sudo"/' "$SPEC/cluster.hcl"
"$TESTS/fixtures/release-dir" "$SPEC/releases" 3.6.14 3.6.18
tar -C "$WORK" -chf - prod | on_host deploy-h4 tar -xf -
on_host deploy-h4 'cat >.ssh/known_hosts' <"$LAB_DIR/known_hosts"
start_agent deploy /home/deploy/agent.sock
start_writer client "$ENDPOINTS"

log "an upgrade with Docker"
run_expect 0 with_alias "$linux_alias" "quorate apply -auto-approve -var release=3.6.14"
lab_at_version 3.6.14
assert_eq "$(on_host deploy-h4 stat -c %U prod/.quorate)" deploy "the owner of the state"
run_expect 0 on_host deploy-h4 "grep -rq '\"who\":\"deploy\"' prod/.quorate"

log "Docker's defaults prevent a rehearsal, as the page says"
run_expect 1 with_alias "$linux_alias" "quorate rehearse -var release=3.6.18"
assert_contains "$OUT" namespace

log "an upgrade with podman, on a read-only root and without capabilities"
podman_run="sudo USER=deploy podman run --network=host --read-only --cap-drop=all"
run_expect 0 with_alias "${linux_alias/docker run/$podman_run}" "quorate apply -auto-approve -var release=3.6.18"
lab_at_version 3.6.18
stop_writer client

log "the alias for macOS, with root's agent at Docker Desktop's path"
on_host h4 mkdir /run/host-services
start_agent root /run/host-services/ssh-auth.sock
run_expect 0 with_alias "$macos_alias" "quorate plan -no-color -var release=3.6.18"
assert_contains "$OUT" "No changes"
