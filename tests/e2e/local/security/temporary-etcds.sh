#!/usr/bin/env bash
# The temporary etcds of a v2 backup and its restore open no port that gives a key to a client without a certificate.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
accept revisions-go-back

# Prints the TCP addresses on which this spec's temporary etcds listen in this machine's network.
temporary_listeners() {
  local pid
  for pid in $(pgrep -f "^$SPEC/[.]quorate/cache/releases/"); do
    ss -Hltnp | awk -v owner="pid=$pid," 'index($0, owner) { print $4 }'
  done
}

# watched COMMAND...: runs quorate, and tries each such address meanwhile. Lists them in $WORK/listeners.
watched() {
  local run address
  quorate "$@" >"$WORK/run" 2>&1 &
  run=$!
  while kill -0 "$run" 2>/dev/null; do
    for address in $(temporary_listeners); do
      echo "$address" >>"$WORK/listeners"
      if curl -fsk -m 1 "http://$address/version" || curl -fsk -m 1 "https://$address/version"; then
        fail "$address serves a client without a certificate"
      fi
    done
    sleep 0.1
  done
  wait "$run" || fail "$(<"$WORK/run")"
}

for version in 2.2.5 3.1.20; do
  log "etcd $version"
  "$TESTS/fixtures/release-dir" "$RELEASES" "$version"
  use_process_spec "v$version" "release = \"$version\"" 'soak = "0s"'
  run_expect 0 quorate apply -auto-approve
  put_data_v2 "$(endpoint m1)"
  before=$(data_v2 "$(endpoint m1)")
  : >"$WORK/listeners"
  watched backup
  watched restore -auto-approve "$(quorate backup list -json | jq -r '.backups[-1].id')"
  assert_eq "$(data_v2 "$(endpoint m1)")" "$before" "the v2 keys"
  case $version in
    2.*) [[ -s $WORK/listeners ]] || fail "no port was seen, so none was tried" ;;
    *) assert_no_output "the ports of a release that has Unix sockets" cat "$WORK/listeners" ;;
  esac
  "$TESTS/cluster/stop" "$SPEC"
done
