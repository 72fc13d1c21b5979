#!/usr/bin/env bash
# A setup record that was added to the store is ignored if it is unsigned or dated in the future. Otherwise the plan of a
# rebuild names its files, and says that nothing proves it.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support containers rebuild

# forge_record TIME: replaces the renewed record by a plain one with one more file.
forge_record() {
  jq --arg at "$1" --arg unit "$unit" --arg variables "$environment" '{at: $at, public: map_values(.files |=
    [{role: "extra", path: "/root/marker", owner: "root", group: "root", mode: "644", content: {text: "marker\n"}}] +
    map(if .content == "sealed" then .content = {text: (if .role == "definition" then $unit else $variables end)} else . end))}' \
    "$SPEC.store/$BACKUP/setup.json" >"$record"
}
# Runs the default view, which is the one that the user approves.
restore() { run_expect 0 "${IN_NET[@]}" env -C "$SPEC" "$QUORATE" restore -age-key=key.txt "$@" "$BACKUP"; }
says() { assert_contains "$(tr -s ' \n' ' ' <<<"$OUT")" "$1"; }
all_paths() { on_host h2 'find /etc /root /usr/bin /usr/local/bin -xdev -type f' | sort; }

"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
start_lab 2
lab_etcd 3.5.37 --config env --user etcd --hosts h1
import_lab prod "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz"
lab_etcdctl put kept yes
include_keys
ssh-keygen -q -t ed25519 -N '' -f "$WORK/key"
sed -i "/^ *include_keys/a signed_by = [\"$(cat "$WORK/key.pub")\"]" "$SPEC/cluster.hcl"
export QUORATE_SIGNING_KEY_FILE=$WORK/key
back_up
allow_downtime
add_to_cluster 'settings = { snapshot-count = "4321" }'
run_expect 0 quorate apply -auto-approve
record=$(echo "$SPEC.store"/_branches/*/*.setup.json)
assert_file "$record.sig"
unit=$(on_host h1 'cat /etc/systemd/system/etcd.service')
environment=$(on_host h1 'cat /etc/default/etcd')
unset QUORATE_SIGNING_KEY_FILE
lose_host 1 2

log "the record that a run has signed raises no doubt"
restore -dry-run
assert_not_contains "$OUT" backup-origin

log "without signed_by"
cp "$SPEC/cluster.hcl" "$WORK/signed.hcl"
sed -i '/^signed_by/d' "$SPEC/cluster.hcl"
forge_record 2099-01-01T00:00:00Z
restore -dry-run
says "files is dated in the future, so the rebuild takes no files from there"
assert_not_contains "$OUT" /root/marker
forge_record "$(date -u -d '1 hour' +%FT%TZ)"
restore -dry-run
says "+ /root/marker"
says "nothing proves who wrote"
says "files is not encrypted, although the spec has encrypt_to"

log "with signed_by"
cp "$WORK/signed.hcl" "$SPEC/cluster.hcl"
# A damaged record beside it hides nothing.
junk=${record%.*.setup.json}.deadbeef.setup.json
echo junk >"$junk"
restore -dry-run -allow-unsigned
says "+ /root/marker"
says "it is damaged"
rm "$junk"
before=$(all_paths)
restore -auto-approve -accept=backup-unproved -accept=old-members-stopped
says "files is not signed by a key in signed_by, so the rebuild takes no files from there"
on_host h2 'test ! -e /root/marker'
# The plan has named every new file, apart from what useradd keeps of the files that it edits.
for path in $(comm -13 <(echo "$before") <(all_paths) | grep -v -- '-$'); do says "+ $path "; done
assert_rebuilt
