#!/usr/bin/env bash
# Renews the certificates of kubeadm static pods with the CA on their hosts, and rotates that CA, under the writer.
# suite: full
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../lib.sh"
# shellcheck source=tests/specs/lib.sh
. "$TESTS/specs/lib.sh"
# shellcheck source=tests/specs/pods.sh
. "$TESTS/specs/pods.sh"
# shellcheck source=tests/specs/certificates.sh
. "$TESTS/specs/certificates.sh"

start_lab 3 --containers
lab_install static-pods 3.6.14
import_pods h1
PKI=/etc/kubernetes/pki/etcd
OLD_CA=$PKI/ca
on_host h1 cat "$PKI/ca.crt" >"$SPEC/old.pem"
rotate_on_lab_hosts
has_pod() { assert_pod "$1" 3.6.14; }
each_lab_host has_pod
