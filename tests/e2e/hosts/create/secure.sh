#!/usr/bin/env bash
# The first spec of the manual creates a cluster that only its clients can use. Its hosts lack curl, openssl, ss and setpriv: the main
# jobs work there, and no check passes without being made.
# suite: default
. "$(dirname "$0")/../../../prelude.sh"

old=3.5.37 new=3.6.18
"$TESTS/fixtures/release-dir" "$RELEASES" "$old" "$new"
start_lab 3
for host in h1 h2 h3; do
  # shellcheck disable=SC2016 # the host expands it
  on_host "$host" 'for tool in curl openssl ss setpriv runuser; do rm -f /usr/bin/$tool /usr/sbin/$tool; ! command -v $tool || exit; done'
done
SPEC=$WORK/spec
mkdir "$SPEC"
git init -q "$SPEC"
page_blocks how-to/create#create-a-cluster hcl |
  sed -e "s/10\.0\.0\./10.77.0./" -e "/become/a config_file = \"$LAB_DIR/ssh_config\"" \
    -e "\$i release { url = \"file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz\" }" \
    -e '$i rollout { soak = "0s" }' -e '$i backup { to = "backups" }' >"$WORK/secure.hcl"
run_expect 0 quorate cert init

log "a spec without TLS, or with one CA, creates nothing"
sed '/^  certificates {/,/^  }/d' "$WORK/secure.hcl" >"$SPEC/cluster.hcl"
undecided open-to-network quorate apply -auto-approve
sed '/^    peer {/,/^    }/d' "$WORK/secure.hcl" >"$SPEC/cluster.hcl"
undecided shared-ca quorate apply -auto-approve
each_host_is_empty='test ! -e /etc/systemd/system/etcd.service && test ! -e /var/lib/etcd'
for host in h1 h2 h3; do run_expect 0 on_host "$host" "$each_host_is_empty"; done

log "the manual's spec admits only clients with a certificate, and not as members"
cp "$WORK/secure.hcl" "$SPEC/cluster.hcl"
run_expect 0 quorate apply -auto-approve
run_expect 0 quorate cert client app
ENDPOINTS=https://10.77.0.11:2379,https://10.77.0.12:2379,https://10.77.0.13:2379
CURL_TLS=(--cacert "$SPEC/ca.pem" --cert "$SPEC/app.pem" --key "$SPEC/app-key.pem")
lab_etcdctl put /kept yes
request=("${IN_NET[@]}" curl -fsSk -m 5)
run_expect 0 "${request[@]}" "${CURL_TLS[@]}" https://10.77.0.11:2379/version
assert_fails "$CURL_REJECTED" "the client port needs no certificate" "${request[@]}" https://10.77.0.11:2379/version
assert_fails "$CURL_REJECTED" "the peer port accepts a client" "${request[@]}" "${CURL_TLS[@]}" https://10.77.0.11:2380/version

log "the main jobs need no decision"
run_expect 0 quorate backup
sed -i "s/$old/$new/" "$SPEC/cluster.hcl"
run_expect 0 quorate apply -auto-approve
lab_at_version "$new"
run_expect 0 quorate restart -auto-approve
run_expect 0 quorate apply -auto-approve -replace=m2
run_expect 0 quorate backup
lab_etcdctl del /kept
run_expect 0 quorate restore -auto-approve latest
assert_output yes "the restored key" lab_etcdctl get /kept --print-value-only
run_expect 0 quorate drift
assert_not_contains "$OUT" unknown

log "git takes no key and no backup"
git -C "$SPEC" add .
assert_output "$(printf '%s\n' .gitignore app.pem ca-peer.pem ca.pem cluster.hcl)" "the files in git" git -C "$SPEC" ls-files

# is_found RULE: drift reports it, and a restart is refused before any member stops.
is_found() {
  local before
  before=$(etcd_processes)
  run_expect 2 quorate drift -json
  assert_contains "$OUT" "\"check\":\"$1\""
  run_expect 1 quorate restart -auto-approve
  assert_contains "$ERR" "$1"
  assert_output "$before" "the members' processes" etcd_processes
}

log "a key of another certificate, and one that the member cannot read, are found"
on_host h1 'cd /etc/etcd/pki && cp -p peer.key /root/ && cat server.key >peer.key'
is_found certificate-readable
assert_contains "$ERR" "peer.key"
on_host h1 'cd /etc/etcd/pki && cat /root/peer.key >peer.key && chown root: peer.key'
is_found certificate-readable
assert_contains "$ERR" "peer.key"

log "without any way to act as the member's account, that is unknown"
on_host h1 'mv /usr/sbin/chroot /root/'
run_expect 2 quorate drift -json
assert_output "certificate-readable start-permitted" "the unknown checks" json "$WORK/OUT" '[.drift.checks[] | select(.unknown).check] | sort | join(" ")'
undecided start-unproved quorate restart -auto-approve
on_host h1 'mv /root/chroot /usr/sbin/ && chown etcd: /etc/etcd/pki/peer.key'

log "a playbook replaces the peers' CA by one of the same name, and restarts nothing"
subject=$(openssl x509 -in "$SPEC/ca-peer.pem" -noout -subject -nameopt RFC2253)
run_expect 0 quorate cert init -out=twin "-name=${subject#*CN=}"
for host in h1 h2 h3; do
  on_host "$host" 'cat /etc/etcd/pki/peer.key' >"$WORK/peer.key"
  openssl req -x509 -key "$WORK/peer.key" -subj "/CN=$host" -CA "$SPEC/twin.pem" -CAkey "$SPEC/twin-key.pem" -days 100 \
    -addext "subjectAltName=IP:10.77.0.1${host#h}" -out "$WORK/peer.crt"
  on_host "$host" 'cat >/etc/etcd/pki/peer.crt' <"$WORK/peer.crt"
  on_host "$host" 'cat >/etc/etcd/pki/peer-ca.crt' <"$SPEC/twin.pem"
done
is_found ca-at-next-start
