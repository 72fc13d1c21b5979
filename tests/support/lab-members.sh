# shellcheck shell=bash
# Shared helpers for the tests that change members on lab hosts. Source it after tests/support/lib.sh.

# change [OPTION...]: applies, and checks that nothing is left to do.
change() {
  run_expect 0 quorate apply -auto-approve "$@"
  # shellcheck disable=SC2034 # for the caller
  APPLIED=$OUT
  note_done
  run_expect 0 quorate plan -detailed-exitcode
}

# assert_unit HOST "ACTIVE ENABLED" [UNIT]
assert_unit() {
  local unit=${3:-etcd}
  assert_eq "$(on_host "$1" "systemctl is-active $unit; systemctl is-enabled $unit; true" 2>/dev/null | xargs)" "$2" "the unit on $1"
}

# declare_host HOST: adds a member block to a copy of tests/specs/adopt. declare_absent HOST: marks one as absent.
declare_host() { sed -i "\$i\\  member \"$1\" { address = \"10.77.0.1${1#h}\" }" "$SPEC/cluster.hcl"; }
declare_absent() {
  sed -i "s/member \"$1\" { address = \(.*\) }/member \"$1\" {\n    address = \1\n    state   = \"absent\"\n  }/" "$SPEC/cluster.hcl"
}

clear_hosts() {
  local host
  while read -r host _; do
    on_host "$host" 'systemctl --quiet stop "etcd*"
      rm -rf /etc/systemd/system/{,multi-user.target.wants/}etcd* /{var/lib,srv,opt}/etcd* /usr/local/bin/etcd* /etc/etcd /etc/default/etcd*
      systemctl daemon-reload; systemctl reset-failed' </dev/null
  done <"$LAB_DIR/hosts"
}
