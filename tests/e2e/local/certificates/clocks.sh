#!/usr/bin/env bash
# Certificates follow the hosts' clocks, however wrong the controller's is. Those that are not valid yet are no success, and are
# repaired.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance certificates unattended

use_tls_spec clocks 3.5.37
without_backup_block
run_expect 0 quorate cert init
declare_ca ca
cp "$SPEC"/{ca,both}.pem
# The members' host is this machine. With this program, it keeps the true time.
mkdir "$WORK/bin"
printf '#!/bin/sh\nexec env -u LD_PRELOAD %s "$@"\n' "$(type -P date)" | install /dev/stdin "$WORK/bin/date"
PATH=$WORK/bin:$PATH

log "a cluster is created by a controller that is five hours ahead"
later 18000
run_expect 0 quorate apply -auto-approve
assert_contains "$OUT" "the clock of this machine is 5h ahead of the hosts"
run_expect 0 quorate cert client app
assert_served_by ca
assert_clients app

log "a controller that is a day behind accepts the members' certificates"
later -86400
run_expect 0 quorate status -json
assert_eq "$(json "$WORK/OUT" '.status.clocks | map([.member, (.seconds_ahead / 3600 | round)]) | tostring')" '[[null,-24]]' "the skews"
run_expect 0 quorate drift
assert_contains "$OUT" "the clock of this machine is 1d behind the hosts"

log "the host reports a time that its members do not have"
later 18000
mv "$WORK/bin/date" "$WORK/date"
hash -r
declare_ca ca 'names = ["etcd.example.com"]'
run_expect 1 quorate apply -auto-approve
assert_contains "$(collapse_whitespace "$OUT$ERR")" "a new client cannot connect to m1"
assert_not_contains "$OUT$ERR" "Done in"
assert_fails 60 "a client accepts the certificate" health_as "${ENDPOINTS##*,}" app

log "apply repairs the certificates"
later 0
run_expect 2 quorate status
assert_contains "$OUT" "not valid yet"
converge
assert_served_by ca
assert_clients app
