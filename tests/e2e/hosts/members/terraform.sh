#!/usr/bin/env bash
# OpenTofu creates a cluster through examples/terraform-module. It then replaces all three machines under a
# writing client.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support pages

"$TESTS/fixtures/release-dir" "$RELEASES" 3.6.18
start_lab 6
root=$WORK/infra SPEC=$WORK/infra/etcd
mkdir -p "$SPEC" "$root/module" "$WORK/bin"
cp "$TESTS/specs/machines/main.tf" "$root/"
cp "$REPO/examples/terraform-module/main.tf" "$root/module/"
sed -e "/become/a config_file = \"$LAB_DIR/ssh_config\"" -e '/unlisted_members/a soak = "0s"' \
  -e '/^  certificates {/,/^  }/d' -e 's/# accept = \[/accept = ["open-to-network", /' \
  -e "\$i release { url = \"file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz\" }" \
  "$REPO/examples/terraform-module/cluster.hcl" >"$SPEC/cluster.hcl"
install /dev/stdin "$WORK/bin/quorate" <<SCRIPT
#!/bin/bash
set -o pipefail
${IN_NET[*]} "$QUORATE" "\$@" 2>&1 | tee -a "$WORK/printed"
SCRIPT
# Only h6 will be off, and it comes up once Quorate waits for it.
install /dev/stdin "$WORK/bin/power" <<SCRIPT
#!/bin/sh
[ "\$1" != h6 ] || (timeout 90 sh -c 'until grep -q "for new hosts" "$WORK/printed"; do sleep 1; done' && "$TESTS/lab/power" h6 on) >/dev/null 2>&1 &
SCRIPT
tofu() { PATH=$WORK/bin:$PATH TF_VAR_power=$WORK/bin/power "$TESTS/tools/from-conda" tofu -chdir="$root" "$@" -no-color; }
tofu_apply() { tofu apply -auto-approve -var "generation=$1"; }
machines() { jq -r '.resources[] | select(.name == "machine") | .instances[].attributes.input.value[-2:]' "$root/terraform.tfstate" | sort | xargs; }
# voters HOST: prints the name and the last part of the address of each voter, as etcd lists them.
voters() {
  "${IN_NET[@]}" "$("$TESTS/fixtures/get" 3.6.18)/etcdctl" --endpoints "10.77.0.$1:2379" member list -w json |
    jq -r '.members[] | select(.isLearner | not) | "\(.name)@\(.peerURLs[0][-7:-5])"' | sort | xargs
}

run_expect 0 tofu init
run_expect 0 tofu_apply 0
assert_eq "$(voters 11)" "m1@11 m2@12 m3@13"
git -C "$root" init -q
assert_no_output "files of the state that git sees" git -C "$root" status --porcelain -uall etcd/.quorate

"$TESTS/lab/power" h6 off
start_writer moving "$(printf 'http://10.77.0.%s:2379\n' 11 12 13 14 15 16 | paste -sd,)" --api v3

log "without Quorate's state, no empty cluster is created, and the old machines stay"
mv "$SPEC/.quorate" "$WORK/state"
run_expect 1 tofu_apply 1
assert_contains "$OUT" "for new hosts"
assert_contains "$OUT" created-once
assert_eq "$(machines)" "11 12 13 14 15 16"
on_host h4 test ! -e /var/lib/etcd
rm -r "$SPEC/.quorate"
mv "$WORK/state" "$SPEC/.quorate"
run_expect 0 "$WORK/bin/quorate" -chdir="$SPEC" plan
page_shows how-to/terraform "quorate plan" '/^ *[0-9]/' '/^  ~ options|--initial-cluster=/' '/^Warning/,/^$/' '/^Nothing was changed/,$'

log "a pause keeps them too"
sed -i '/unlisted_members/a hold_before = "remove"' "$SPEC/cluster.hcl"
run_expect 1 tofu_apply 1
assert_eq "$(voters 11)" "m1@11 m1@14 m2@12 m2@15 m3@13 m3@16" "the voters after $OUT"
assert_eq "$(machines)" "11 12 13 14 15 16"

log "the replacement"
run_expect 0 tofu_apply 1
assert_eq "$(grep -E 'applied: Creation complete|machine.*Destroying' <<<"$OUT" | head -n 1 | grep -c applied)" 1 "Quorate ran first"
assert_eq "$(machines)" "14 15 16"
assert_eq "$(voters 14)" "m1@14 m2@15 m3@16"
for host in h1 h2 h3; do
  assert_fails 1 "etcd runs on $host" on_host "$host" pidof etcd
  on_host "$host" test ! -e /var/lib/etcd/member
done
stop_writer moving
run_expect 0 quorate drift

log "a stale spec does not get a second cluster on the old machines"
rm "$SPEC/members.auto.hclvars.json"
sed -i 's/10\.0\.0\./10.77.0./g' "$SPEC/cluster.hcl"
backups=("$SPEC"/.quorate/backups/2*)
run_expect 1 quorate restore -auto-approve "${backups[-1]}"
assert_contains "$ERR" "the cluster runs at"
run_expect 1 quorate recover -auto-approve
assert_contains "$ERR" "the cluster runs at"
