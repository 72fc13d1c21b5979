# shellcheck shell=bash
# Helpers for the tests of the release artifacts. Source it after tests/support/lib.sh.

quorate_version() { "$QUORATE" -version | awk 'NR == 1 { print $2 }'; }

# documented PAGE TEXT: prints the indented code block of PAGE that contains TEXT.
documented() {
  local block
  block=$(awk -v RS= -v text="$2" '/^    / && index($0, text)' "$REPO/$1")
  [[ -n $block ]] || fail "$1 has no command with '$2'" >&2
  echo "$block"
}

# install_command TEXT: the same for the install page, with this build's version as the image's tag.
install_command() {
  documented docs/how-to/install.md "$1" | sed "s|localhost/quorate:[^' ]*|localhost/quorate:$(quorate_version)|"
}

# Sets SYFT to a program that reads SBOMs and shares no code with .ci/sbom.
use_syft() {
  # shellcheck disable=SC2034 # for the caller
  SYFT=$("$TESTS/fixtures/conda" syft=1.44.0)/syft
  export SYFT_CHECK_FOR_APP_UPDATE=false
  export SYFT_CACHE_DIR=$WORK/syft
}

# upgrade_as_service_account VERSION: upgrades h1 to h3 with the package that is installed on h4, and asks etcd for the
# result. The spec stays in /var/lib/quorate/prod.
upgrade_as_service_account() {
  local home=/var/lib/quorate
  use_spec prod adopt <<VARIABLES
release = "$1"
releases = "$home/releases"
VARIABLES
  "$TESTS/fixtures/release-dir" "$RELEASES" "$1"
  cp "$LAB_DIR"/{id_root,known_hosts} "$SPEC/"
  cat >"$SPEC/ssh_config" <<CONFIG
User root
IdentityFile $home/prod/id_root
UserKnownHostsFile $home/prod/known_hosts
CONFIG
  tar -C "$WORK" -chf - prod releases | on_host h4 "tar -C $home -xf - && chown -R quorate: $home/*"
  run_expect 0 on_host h4 "cd $home/prod && sudo -u quorate quorate apply -auto-approve"
  assert_contains "$OUT" "is at $1"
  lab_at_version "$1"
}
