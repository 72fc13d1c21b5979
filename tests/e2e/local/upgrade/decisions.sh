#!/usr/bin/env bash
# What a plan can foresee stops it until the user decides: an unverified download, a failed rehearsal, a reservation,
# the loss of all endpoints and a locked-out client. Hooks that an earlier run owes come first.
# suite: nightly
# needs: namespaces
. "$(dirname "$0")/../../../prelude.sh"
use_support maintenance members unattended

old=3.5.16 new=3.5.37
"$TESTS/fixtures/release-dir" "$RELEASES" "$old" "$new"
use_members_spec decisions "$old" 'verify = "hash"'

log "a download needs a checksum, from its mirror or from the spec"
"$TESTS/tools/pki" "$WORK/pki" mirror:127.0.0.1
mkdir "$WORK/mirror"
cp -L "$RELEASES/etcd-v$old"-* "$WORK/mirror/"
port=$("$TESTS/tools/free-ports" 1)
env -C "$WORK/mirror" openssl s_server -quiet -WWW -accept "127.0.0.1:$port" \
  -cert "$WORK/pki/mirror/server.crt" -key "$WORK/pki/mirror/server.key" </dev/null &>/dev/null &
on_exit stop_child $!
wait_for 10 "the mirror listens" curl -fsSk --noproxy '*' -o /dev/null "https://127.0.0.1:$port/none"
export SSL_CERT_FILE=$WORK/pki/ca.crt NO_PROXY=127.0.0.1
cp "$SPEC/cluster.hcl" "$WORK/from-files.hcl"
sed -i -e "s|\"file://\${var.releases}/etcd|\"https://127.0.0.1:$port/etcd|" -e '/sha256sums/d' "$SPEC/cluster.hcl"
undecided release-unverified quorate apply -auto-approve
assert_contains "$ERR" "$(sha256sum "$WORK/mirror"/*.tar.gz | cut -c1-64)"
cp "$RELEASES/SHA256SUMS" "$WORK/mirror/"
run_expect 0 quorate apply -auto-approve
at_version "$old"
cp "$WORK/from-files.hcl" "$SPEC/cluster.hcl"

log "a failed rehearsal stops the change, also in a plan that was saved before it"
run_expect 0 quorate plan -var "release=$new" -out="$WORK/saved.plan"
run_expect 2 quorate rehearse -var "release=$new" -check=false
undecided rehearsal-failed quorate apply -auto-approve -var "release=$new"
undecided rehearsal-failed quorate apply "$WORK/saved.plan"
rm -r "$SPEC/.quorate/rehearsals"

log "a patch that needs logins asks, and names a Patroni that is too old"
for words in 'user add root:secret' 'user grant-role root root' 'auth enable'; do
  read -ra words <<<"$words"
  m1_etcdctl "${words[@]}"
done
as_root() { m1_etcdctl --user=root:secret "$@"; }
printf 'client {\n user = "root"\n password = "secret"\n}\n' | declare_blocks
announce_patroni() { as_root put /service/db/members/pg1 '{"api_url":"http://pg1/patroni","version":"'"$1"'"}'; }
announce_patroni 4.0.7
for words in 'user add reader:secret' 'role add reader' 'role grant-permission reader read /lock' 'user grant-role reader reader'; do
  read -ra words <<<"$words"
  as_root "${words[@]}"
done
lease=$(as_root lease grant 900 | cut -d' ' -f2)
as_root put /lock held "--lease=$lease"
reader_renews() { m1_etcdctl --user=reader:secret lease keep-alive --once "$lease"; }
reader_renews
undecided clients-locked-out quorate apply -auto-approve -var "release=$new"
assert_contains "$ERR" "Renewing a lease needs write permission"
undecided known-client-locked-out quorate apply -auto-approve -var "release=$new" -accept=clients-locked-out
assert_contains "$ERR" /service/db/members/pg1
announce_patroni 4.1.1
set_variable release "\"$new\""
run_expect 0 quorate apply -auto-approve -accept=clients-locked-out
at_version "$new"
run_expect 2 reader_renews
assert_contains "$ERR" "permission denied"
as_root role grant-permission reader readwrite /lock
reader_renews
as_root auth disable

log "no other member is stopped while one is reserved"
balancer | declare_blocks
run_expect 0 quorate prepare-stop -reserve=10m m1
undecided not-reserved quorate restart -auto-approve
run_expect 0 quorate prepare-stop -release m1

log "a member that a failed hook has left out of the balancer returns before the next is taken out"
touch "$SPEC/broken"
run_expect 1 quorate restart -auto-approve -member=m3
before=$(running)
run_expect 1 quorate restart -auto-approve
assert_output "$before" "the processes while the hook fails" running
rm "$SPEC/broken"
run_expect 0 quorate plan
assert_contains "$OUT" "owes m3 its after_start hooks"
run_expect 0 quorate restart -auto-approve
assert_no_overlap
assert_no_output "members out of the balancer" taken_out

log "one run does not take away all endpoints"
declare_blocks </dev/null
declare_members "m4 m5" "m1 m2 m3"
undecided endpoints-replaced quorate apply -auto-approve
declare_blocks <<<'accept = ["spec-current"]'
run_expect 1 quorate validate
assert_contains "$OUT$ERR" 'A spec cannot accept "spec-current"'
declare_blocks <<<'accept = ["endpoints-replaced"]'
run_expect 0 quorate apply -auto-approve
has_voters m4 m5
