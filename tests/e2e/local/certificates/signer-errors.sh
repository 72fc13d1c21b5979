#!/usr/bin/env bash
# The error of a `sign_command` is shown, wherever it prints that and however it exits.
# suite: default
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance

use_process_spec signer 'release = "3.5.37"'
sed -i 's|"http://|"https://|' "$SPEC"/*.hcl
run_expect 0 quorate cert init
printf 'certificates {\n ca_cert = file("ca.pem")\n sign_command = ["sh", "%s"]\n}\n' "$WORK/sign" | declare_blocks

# shows SCRIPT TEXT
shows() {
  echo "$1" >"$WORK/sign"
  run_expect 1 quorate cert client app
  assert_contains "$ERR" "$2"
}

shows 'echo token; echo denied >&2; exit 2' denied
assert_not_contains "$ERR" token
assert_not_contains "$ERR" "cert init"
shows 'echo denied; exit 22' denied
shows 'echo denied' denied
shows '(echo denied >&2; exit 2) | cat' denied
shows '(echo denied; seq 1000) >&2; exit 1' denied
shows '(seq 1000; echo denied) >&2; exit 1' denied
shows 'exit 1' "no reason"
shows "cat '$SPEC/ca-key.pem'" "not shown"
assert_not_contains "$ERR" BEGIN
