#!/usr/bin/env bash
# Runs the Rust tests that need real etcd: the client against 2.1 to 3.8, backups under a writing client, observations
# of real clusters, and members of the process runtime. They also check that each binary accepts the options, serves the
# calls and rejects the newer data that modules/etcd lists.
# suite: nightly
# needs: namespaces
. "$(dirname "$0")/../../../prelude.sh"

mkdir "$WORK/etcd"
for version in 2.1.1 2.2.5 2.3.8 3.0.17 3.1.20 3.2.32 3.3.27 3.4.23 3.5.33 3.6.14 3.7.1 3.8.0-alpha.0; do
  ln -s "$("$TESTS/fixtures/get" "$version")" "$WORK/etcd/$version"
done
QUORATE_TEST_ETCD=$WORK/etcd "$TESTS/tools/rust-tests" "needs etcd" "needs etcd and a network namespace"
