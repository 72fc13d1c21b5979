#!/usr/bin/env bash
# Prints where the time goes in a backup, a replacement and an upgrade of one large cluster on three lab hosts, without clients.
#
#   tests/bench/profile.sh [MEGABYTES [large|small|kubernetes]]
#
# Soak is off, and the rest is the default. Needs root for the lab.
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"
use_support containers
. "$TESTS/bench/lib.sh"
. "$TESTS/bench/data.sh"

measure() { # NAME ARG...
  sync
  timed_quorate "${@:2}"
  echo "$1: $TOOK s"
  rm -rf "$SPEC"/.quorate/backups/2*
}

large_lab "${1:-1000}" "${2:-large}"
measure backup backup

on_host h3 systemctl stop etcd
# etcd refuses a new member until the others have been connected for five seconds, and may first elect a leader.
sleep 5
measure replacement apply -auto-approve -replace=h3

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37 3.6.18
sed -i 's/"3\.5\.37"/"3.6.18"/' "$SPEC/cluster.hcl"
run_expect 0 quorate plan
measure upgrade apply -auto-approve
