#!/usr/bin/env bash
# A template in the user's modules directory generates a new member's unit, both in the plan and in the saved plan.
# tests/cli.rs covers user-supplied knowledge.
# suite: default
# needs: namespaces
. "$(dirname "$0")/../../../prelude.sh"

# Creation is refused next to a running etcd, such as one from another test, so hide all other processes.
ALONE=(unshare -rpf --mount-proc)

"$TESTS/fixtures/release-dir" "$WORK/releases" 3.5.37
mkdir -p "$WORK/spec/own/runtime/systemd"
cat >"$WORK/spec/main.hcl" <<HCL
quorate {
  modules = "own"
}
cluster "made" {
  version = "3.5.37"
  connection "local" {}
  runtime "systemd" {
    unit    = "quorate-test-none.service"
    adopt   = false
    bin_dir = "$WORK/bin"
  }
  release {
    url        = "file://$WORK/releases/etcd-v\${version}-linux-\${arch}.tar.gz"
    sha256sums = "file://$WORK/releases/SHA256SUMS"
  }
  member "m1" {
    address  = "127.0.0.1"
    data_dir = "$WORK/data"
  }
}
HCL
template=$WORK/spec/own/runtime/systemd/etcd.service.j2
printf '# Ours.\n[Service]\nUser={{ user }}\nExecStart={{ program | systemd_word }}\n' >"$template"

find_unit() { jq -r '.plan.rungs[].steps[].action | select(.type == "create-member") | .unit_file' "$WORK/OUT"; }
run_expect 2 "${ALONE[@]}" "$QUORATE" -chdir="$WORK/spec" plan -detailed-exitcode -json "-out=$WORK/saved"
assert_eq "$(find_unit)" "$(printf '# Ours.\n[Service]\nUser=etcd\nExecStart="%s/bin/etcd"\n' "$WORK")" "the unit in the plan"
# The saved plan contains the generated unit, even if the directory changes later.
echo nonsense >"$template"
run_expect 0 "$QUORATE" show -json "$WORK/saved"
assert_eq "$(find_unit | sed -n 1p)" "# Ours." "the unit in the saved plan"
assert_eq "$(jq -r .plan.modules_dir "$WORK/OUT")" "$WORK/spec/own" "the directory in the saved plan"

# A template error is reported with its line.
printf '[Service]\nExecStart={{ programm }}\n' >"$template"
run_expect 1 "${ALONE[@]}" "$QUORATE" -chdir="$WORK/spec" plan
# Line wrapping depends on the length of the path.
assert_contains "$(tr -s ' \n' ' ' <<<"$OUT$ERR")" "etcd.service.j2: line 2: undefined value"
