#!/usr/bin/env bash
# Healthy members that would not survive a restart, because the config file now names other data or their account has
# lost access to a file. Both are detected while the members run. Also covers a feature that 3.4 would turn off because
# the config file does not set it.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

config=/etc/etcd/etcd.yml

other_data() {
  each_lab_host moves_its_data
  refused 3.2.32 data-at-next-start "h1, h2 and h3: each member writes to /var/lib/etcd/member/" \
    "$config would restart it with data-dir /var/lib/other"
  run_expect 1 quorate backup -var release=3.1.20
  assert_contains "$OUT$ERR" data-at-next-start
  run_expect 2 quorate drift -var release=3.1.20
  assert_contains "$OUT" "its config file sets data-dir to /var/lib/other"
  each_lab_host names_its_data_by_a_link
}
moves_its_data() { on_host "$1" "cp -a /var/lib/etcd /var/lib/other && sed -i s,/var/lib/etcd,/var/lib/other, $config"; }
names_its_data_by_a_link() { on_host "$1" 'rm -r /var/lib/other && ln -s etcd /var/lib/other'; }

not_permitted() {
  run_expect 0 quorate plan -var release=3.2.32 "-out=$WORK/saved"
  on_host h2 "chown root $config && chmod 600 $config"
  on_host h3 "chmod 750 $BINARY"
  refused 3.2.32 start-permitted "etcd, which runs h2, cannot read $config (owner root, mode 600" \
    "etcd, which runs h3, cannot run $BINARY (owner root, mode 750"
  run_expect 1 quorate apply "$WORK/saved"
  assert_contains "$OUT$ERR" "list of files that its account cannot access was none"
  on_host h2 "chmod 644 $config"
  # Grant access through a group that only the unit adds.
  on_host h3 "groupadd ops && chgrp ops $BINARY && sed -i '/^User=/a SupplementaryGroups=ops' /etc/systemd/system/$UNIT &&
    systemctl daemon-reload"
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32 3.3.27 3.4.23
start_lab 3
lab_etcd 3.1.20 --config file --user etcd
use_lab_spec restart adopt
put_data_v2 http://10.77.0.11:2379
run_expect 0 quorate plan -var release=3.2.32
assert_not_contains "$OUT" next-start
for part in other_data not_permitted; do
  log "$part"
  "$part"
done
log "a file that is newer than its process"
on_host h1 "touch -d '1 minute' $config"
undecided unreviewed-edit quorate apply -auto-approve -var release=3.2.32
accept unreviewed-edit
apply 3.2.32
assert_contains "$APPLIED" "$config was modified after"
run_expect 0 quorate plan -rollback -points -var release=3.2.32 "-out=$WORK/back"
run_expect 0 quorate apply -accept=revisions-go-back "$WORK/back"
lab_at_version 3.1.20
log "the JSON gateway stays on"
refused 3.4.23 gateway-off-in-config-file "+enable-grpc-gateway: true"
apply 3.4.23 -var settings_policy=rewrite
for url in ${ENDPOINTS//,/ }; do
  run_expect 0 "${IN_NET[@]}" curl -fsS -m 5 "$url/v3/kv/range" -d '{"key": "YQ=="}'
done
