#!/usr/bin/env bash
# Inventories from a spreadsheet, Terraform and Ansible, with the commands of docs/how-to/fleets.md. A module creates
# a real cluster from a CSV file, and `import` finds it again through an Ansible inventory.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

log "the examples"
cp -r "$REPO/examples/inventory" "$WORK/csv"
SPEC=$WORK/csv
run_expect 0 quorate validate
run_expect 0 quorate validate -cluster=search
run_expect 1 quorate validate -cluster=this
run_expect 0 quorate fmt -check -recursive
run_expect 0 quorate output -raw orders
assert_eq "$OUT" http://10.0.1.11:2379,http://10.0.1.12:2379,http://10.0.1.13:2379
run_expect 0 quorate output -json
assert_eq "$(json "$WORK/OUT" '.outputs.endpoints.value.search[2]')" http://10.0.2.13:2379
assert_eq "$(quorate output -json endpoints | jq -r '.search[0]')" http://10.0.2.11:2379
run_expect 1 quorate output -raw endpoints
assert_contains "$ERR" "use -json"
run_expect 1 quorate output endpoint
assert_contains "$ERR" "did you mean endpoints?"
printf 'output "token" {\n  value = "hunter2"\n  sensitive = true\n}\n' >"$SPEC/token.hcl"
run_expect 0 quorate output
assert_contains "$OUT" 'token = <sensitive>'
assert_contains "$OUT" '"orders" = [ "http://10.0.1.11:2379",'
run_expect 0 quorate output -json
assert_not_contains "$OUT" hunter2
assert_eq "$(quorate output -raw token)" hunter2
cp -r "$REPO/examples/terraform-output" "$WORK/"
SPEC=$WORK/terraform-output run_expect 0 quorate cert init
SPEC=$WORK/terraform-output assert_output https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 "the endpoints" \
  quorate output -raw endpoints

log "one module for a cluster with certificates and one without"
cp -r "$REPO/examples/environments" "$WORK/"
SPEC=$WORK/environments
run_expect 0 quorate cert init
run_expect 0 quorate fmt -check -recursive
assert_eq "$(quorate output -raw staging)" http://10.0.1.11:2379,http://10.0.1.12:2379,http://10.0.1.13:2379
assert_eq "$(quorate output -raw production)" https://10.0.2.11:2379,https://10.0.2.12:2379,https://10.0.2.13:2379
sed -i 's/var\.ca\[\*\]/null/' "$SPEC/modules/etcd/main.hcl"
run_expect 1 quorate validate
assert_contains "$ERR" "for_each is null"

log "a cluster from a module and a spreadsheet"
"$TESTS/fixtures/release-dir" "$RELEASES" 3.2.32
SPEC=$WORK/spec
mkdir -p "$SPEC/etcd"
on_exit "$TESTS/cluster/stop" "$SPEC"
cp "$TESTS/specs/process/cluster.hcl" "$SPEC/etcd/"
echo 'output "endpoints" { value = cluster.test.endpoints }' >"$SPEC/etcd/outputs.hcl"
mapfile -t ports < <("$TESTS/tools/free-ports" 6)
printf '\xef\xbb\xbfmember;client;peer\r\nm1;%s;%s\r\nm2;%s;%s\r\n;;\r\nm3;%s;%s\r\n' "${ports[@]}" >"$SPEC/ports.csv"
cat >"$SPEC/main.hcl" <<HCL
module "etcd" {
  source   = "./etcd"
  release  = "3.2.32"
  releases = "$RELEASES"
  ports    = merge([for row in csvdecode(file("ports.csv")) : { "\${row.member}_client" = row.client, "\${row.member}_peer" = row.peer }]...)
}
output "first" { value = module.etcd.endpoints[0] }
HCL
run_expect 0 quorate apply -auto-approve
assert_contains "$(curl -fsS "$(quorate output -raw first)/version")" '"etcdserver":"3.2.32"'

log "an Ansible inventory"
start_sshd ssh 127.0.0.1
mkdir -p "$WORK/ansible/"{group_vars/etcd,host_vars}
cd "$WORK/ansible"
# The port and the key come from the inventory alone.
grep -vE '^ *(Port|IdentityFile|User) ' "$WORK/ssh/ssh_config" >ssh.cfg
cp "$WORK/ssh/id" key
cp "$WORK/ssh/id" other-key
cat >hosts.ini <<INI
[site]
node[1:3] ansible_host=127.0.0.1
[etcd:children]
site
[site:vars]
ansible_user=overridden
ansible_ssh_common_args='-F ssh.cfg'
ansible_password=hunter2
INI
printf 'ansible_user: %s\nansible_port: %s\n' "$(id -un)" "$(cat "$WORK/ssh/port")" >group_vars/all.yml
echo 'ansible_ssh_private_key_file: key' >group_vars/etcd/ssh.yml
# shellcheck disable=SC2016 # the header of a vault
echo '$ANSIBLE_VAULT;1.1;AES256' >group_vars/etcd/vault.yml
echo 'ansible_ssh_private_key_file: other-key' >host_vars/node3
run_expect 1 "$QUORATE" import -inventory=hosts.ini -group=sight
assert_contains "$ERR" 'there is no group "sight"'
run_expect 0 "$QUORATE" import -inventory=hosts.ini -group=etcd -dry-run
assert_contains "$OUT" "node3 127.0.0.1 $(cat "$WORK/ssh/port") $(id -un) no $PWD/other-key"
assert_no_file cluster.hcl
run_expect 0 "$QUORATE" import -inventory=hosts.ini -group=etcd "-process=$SPEC/members"
assert_contains "$OUT" "3 members at 3.2.32: m1, m2 and m3."
assert_contains "$OUT" "reports no changes"
assert_contains "$ERR" "not imported from the inventory: ansible_password"
assert_no_match "the password is shown" -l hunter2 "$WORK"/{OUT,ERR} cluster.hcl
assert_eq "$(grep -c '/ansible/key"' cluster.hcl) $(grep -c '/ansible/other-key"' cluster.hcl)" "2 1" "keys in the spec"
assert_eq "$(grep -cE "^ +user += \"$(id -un)\"" cluster.hcl)" 1 "the user that all hosts share"

log "a saved plan that reads the spec again notices changes in modules and inventories"
# shellcheck disable=SC2016 # an HCL template
sed -i 's|^  member "|  release {\n    url = "file:///unused/${version}?token=abcd"\n  }\n&|' "$SPEC/etcd/cluster.hcl"
run_expect 0 quorate plan -out="$WORK/saved.plan"
for change in "ports.csv s/${ports[1]}/1025/" 'etcd/cluster.hcl s/^  backup {$/&\n    keep = 3/'; do
  file=$SPEC/${change%% *}
  sed -i.orig "${change#* }" "$file"
  run_expect 1 quorate apply "$WORK/saved.plan"
  assert_contains "$ERR" "spec"
  mv "$file.orig" "$file"
done
run_expect 0 quorate apply "$WORK/saved.plan"
