#!/usr/bin/env bash
# The static build for arm64 creates, backs up and restores a cluster under emulation. Its test restores run an arm64 etcd,
# and the members are amd64.
# suite: nightly
# needs: amd64 namespaces
. "$(dirname "$0")/../../../prelude.sh"
use_support restore

version=3.5.16

# unpack POOL_PATH SHA256: adds a Debian package to $WORK/root.
unpack() {
  curl -fsSL --max-time 300 -o "$WORK/package.deb" "http://deb.debian.org/debian/pool/main/$1_arm64.deb"
  sha256sum --quiet -c - <<<"$2  $WORK/package.deb"
  dpkg-deb -x "$WORK/package.deb" "$WORK/root"
}

# Compiles as .ci/package does on arm64, where musl-gcc is gcc with these headers, but without optimization.
build() {
  local target=aarch64-unknown-linux-musl headers=${BUILD%/*}/arm64-headers
  unpack m/musl/musl-dev_1.2.3-1 55c2ca4bc3041c8ed8ac7dc3ef6080d9551a21650568b2fd7610b59eaf98a4f4
  cp -aT "$WORK/root/usr/include/aarch64-linux-musl" "$headers"
  rustup target add "$target"
  CC_aarch64_unknown_linux_musl=aarch64-linux-gnu-gcc \
    CFLAGS_aarch64_unknown_linux_musl="-nostdinc -isystem $headers -isystem $(aarch64-linux-gnu-gcc -print-file-name=include)" \
    CARGO_TARGET_AARCH64_UNKNOWN_LINUX_MUSL_LINKER=aarch64-linux-gnu-gcc \
    cargo build --locked --manifest-path "$REPO/Cargo.toml" --profile quickstart --target "$target" --bin quorate
  QUORATE=${BUILD%/*}/$target/quickstart/quorate
}

add_arm64_release() {
  local name=etcd-v$version-linux-arm64
  unpack e/etcd/etcd-server_$version-4 5e21469a4f59f1cb2ed7af9c6eb9dda7d9734809c011cfa8a39b34f82a161a32
  unpack e/etcd/etcd-client_$version-4 56c3527045c4ddd0aca5a572897b9a72e43a015cb09a01c79acc08eda17904ca
  tar -C "$WORK/root/usr/bin" --transform "s|^|$name/|" -I 'gzip -1' -cf "$RELEASES/$name.tar.gz" etcd etcdctl etcdutl
  (cd "$RELEASES" && sha256sum "$name.tar.gz" >>SHA256SUMS)
}

# Makes `quorate` run in a user namespace in which arm64 programs start, and are listed in $WORK/emulated.
start_emulation() {
  printf '%s\n' '#!/bin/sh' "echo \"\$*\" >>'$WORK/emulated'" 'exec qemu-aarch64-static -L /usr/aarch64-linux-gnu "$@"' >"$WORK/emulator"
  chmod +x "$WORK/emulator"
  mkdir "$WORK/formats"
  echo "$(cut -d: -f1-6 /usr/lib/binfmt.d/qemu-aarch64.conf):$WORK/emulator:" >"$WORK/format"
  # shellcheck disable=SC2016 # expanded inside the namespace
  unshare --map-root-user --mount sh -ec '
    mount -t binfmt_misc none "$0/formats"
    cat "$0/format" >"$0/formats/register"
    exec sleep infinity' "$WORK" &
  on_exit stop_child $!
  IN_NET=(nsenter --target $! --user --mount --preserve-credentials)
  wait_for 10 "arm64 programs start" "${IN_NET[@]}" "$QUORATE" -version
}

build
"$TESTS/fixtures/release-dir" "$RELEASES" "$version"
add_arm64_release
start_emulation

use_process_spec arm64 'soak = "0s"'
apply "$version"
at_version "$version"
put_data_v3
before=$(data_v3)
backup_now "$version"
assert_contains "$(<"$WORK/emulated")" "/etcdutl snapshot restore"
etcdctl3 del --prefix data/
restore "$version"
assert_eq "$(data_v3)" "$before" "the restored keys"
