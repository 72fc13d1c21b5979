#!/usr/bin/env bash
# Backups that were replaced in the store or added to it are refused, by the state's record or by their signature, and
# displace no real one.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support identity s3 follow

# forge SOURCE ID [FILTER]: stores a copy of a backup's directory under this ID, with a valid checksum.
forge() {
  rm -rf "${STORE:?}/$2"
  cp -r "$1" "$STORE/$2"
  jq ".id = \"$2\" | ${3:-.}" "$1/manifest.json" >"$STORE/$2/manifest.json"
  (cd "$STORE/$2" && sha256sum manifest.json >manifest.json.sha256)
}
# says TEXT: the last command has printed this, on any number of lines.
says() { assert_contains "$(tr -s ' \n' ' ' <<<"$OUT $ERR")" "$1"; }
has_no_doubts() { assert_not_contains "$OUT$ERR" "backup-origin"; }

"$TESTS/fixtures/release-dir" "$RELEASES" "$IDENTITY_VERSION"
create_cluster prod prod
m1 put owner forger >/dev/null
plain=$(back_up)
cp -r "$STORE/$plain" "$WORK/plain"
m1 put owner prod >/dev/null
age-keygen -o "$WORK/age-key" 2>/dev/null
export QUORATE_AGE_IDENTITY_FILE=$WORK/age-key
encrypted="encrypt_to = [\"$(age-keygen -y "$WORK/age-key")\"]"
set_backup "$encrypted"
unsigned=$(back_up)
cp -r "$STORE/$unsigned" "$WORK/unsigned"

log "the state knows that a backup was replaced"
run_expect 0 quorate backup verify all
has_no_doubts
forge "$WORK/plain" "$unsigned"
run_expect 1 quorate backup verify "$unsigned"
says "is not the backup that the state has recorded"
refuses backup-origin restore -auto-approve -allow-unsigned "$unsigned"
assert_eq "$(owner)" prod "the data"

log "without the state, the plan says what is not proved"
check_out prod stateless
run_expect 0 quorate restore -dry-run "$unsigned"
says "nothing proves who wrote backup $unsigned"
says "backup $unsigned is not encrypted, although the spec has encrypt_to"
SPEC=$WORK/prod
rm -r "${STORE:?}/$unsigned"
cp -r "$WORK/unsigned" "$STORE/$unsigned"

log "with signed_by, a backup needs the key"
for key in key other-key; do ssh-keygen -q -t ed25519 -N '' -f "$WORK/$key"; done
signers="signed_by = [\"$(cat "$WORK/key.pub")\"]"
set_backup "$encrypted" "$signers"
refuses backup-signed backup
QUORATE_SIGNING_KEY=$(cat "$WORK/other-key") refuses backup-signed backup
says "belongs to none of the public keys"
signed=$(QUORATE_SIGNING_KEY=$(cat "$WORK/key") back_up)
echo "backup $(cat "$WORK/key.pub")" >"$WORK/signers"
ssh-keygen -Y verify -f "$WORK/signers" -I backup -n manifest.json@quorate -s "$STORE/$signed/manifest.json.sig" \
  <"$STORE/$signed/manifest.json"

log "a checkout without the state or the key restores only what is signed"
forge "$WORK/plain" forged ".taken_at = \"$(date -u +%FT%TZ)\""
cp "$STORE/$signed/manifest.json.sig" "$STORE/forged/"
m1 put owner later >/dev/null
check_out prod stateless
run_expect 0 quorate backup prune
assert_file "$STORE/$signed/manifest.json"
assert_file "$STORE/$unsigned/manifest.json"
refuses backup-origin restore -auto-approve forged
refuses backup-origin restore -auto-approve "$STORE/$unsigned"
run_expect 0 quorate restore -dry-run -allow-unsigned "$unsigned"
says "backup $unsigned is not signed"
run_expect 0 quorate restore -auto-approve "$signed"
says "restore -allow-unsigned"
has_no_doubts
assert_eq "$(owner)" prod "the restored data"

export QUORATE_SIGNING_KEY_FILE=$WORK/key
rm -r "$STORE/forged"

log "an unsigned log is not continued, and a signed one is replayed without doubts"
set_backup 'log_interval = "100ms"'
record_until_now stateless
m1 put owner unsigned >/dev/null
await_log stateless
stop_service
run_expect 0 quorate restore -dry-run -to-time=latest
says "nothing proves who wrote the change log"
set_backup 'log_interval = "100ms"' "$signers"
run_expect 2 quorate drift
says "the change log is not signed by a key in signed_by"
refuses backup-origin restore -dry-run -to-time=latest
timeline=$(ranges last.timeline)
start_service signing -follow
wait_for 60 "a new timeline" has_ranges "last.timeline > $timeline"
m1 put owner logged >/dev/null
await_log stateless
stop_service
m1 put owner later >/dev/null
run_expect 0 quorate restore -auto-approve -key=owner -overwrite -to-time=latest
has_no_doubts
assert_eq "$(owner)" logged "the key from the log"

log "a rename keeps the signatures valid, and adds none"
newest=$(back_up)
forge "$STORE/$newest" copied
sed -i 's/^cluster "prod"/cluster "main"/' "$SPEC/cluster.hcl"
run_expect 0 quorate plan
run_expect 0 quorate state mv prod main
run_expect 0 quorate backup verify "$newest"
run_expect 1 quorate backup verify copied
says "is not signed"
rm -r "$STORE/copied"

log "without signatures, a date in the future neither displaces a backup nor counts as the newest"
set_backup
# drift would report that the recorder has stopped.
rm -r "$STORE/_log"
newest=$(back_up)
forge "$STORE/$newest" future '.taken_at = "2099-01-01T00:00:00Z"'
run_expect 0 quorate backup prune
assert_file "$STORE/$newest/manifest.json"
run_expect 0 quorate backup list
says "dated in the future"
run_expect 0 quorate drift -json
assert_not_contains "$OUT" 2099-01-01

log "a branch record cannot give up the real branch by a date in the future"
mkdir -p "$STORE/_branches/main"
record=$STORE/_branches/main/$(identity).0123abcd.record.json
# publish_rival TIME: claims that the cluster was rebuilt elsewhere at that time, and that the user has chosen that branch.
publish_rival() {
  jq --arg at "$1" --arg url "http://127.0.0.1:$("$TESTS/tools/free-ports" 1)" '.identity |
    .lineage = [{id: "0123abcd", at: $at, left_behind: .members}] | .members = [{name: "rival", peer_url: $url}] |
    .cluster_ids += ["123abc"] | del(.position) | .served_at = $at |
    .settlement = {at: $at, kept: "0123abcd", given_up: ["original"]}' "$STORE/$newest/manifest.json" >"$record"
}
publish_rival 2099-01-01T00:00:00Z
run_expect 0 quorate drift
assert_not_contains "$OUT" 0123abcd
# The same record counts if its dates are possible.
publish_rival "$(date -u +%FT%TZ)"
run_expect 2 quorate drift
says 0123abcd
rm "$record"

log "a pipe or a huge file in the store blocks no command"
mkdir "$STORE/pipe" "$STORE/huge"
mkfifo "$STORE/pipe/manifest.json"
truncate -s 100G "$STORE/huge/manifest.json"
run_expect 1 timeout 60 "$QUORATE" -chdir="$SPEC" backup verify all
says "it is not a regular file"
says "it is too large"
