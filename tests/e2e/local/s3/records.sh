#!/usr/bin/env bash
# Tests what needs no cluster: migrating the state that 28efd354 wrote, managing its backups in a bucket, and stores and
# credentials that are unusable.
# suite: nightly
# needs: micromamba
. "$(dirname "$0")/../../../prelude.sh"
use_support s3

# Quorate adds .gitignore to a state directory of a release that wrote none.
files_in() { (cd "$1" && find . -type f ! -name lock ! -name .gitignore -exec sha256sum {} + | sort); }
records() { quorate runs -json | jq -cS '[.runs[] | del(.again)]' && quorate backup list -json | jq -cS '[.backups[] | del(.dir)]'; }

migrates_a_released_state() {
  local before files id
  tar -C "$SPEC" -xzf "$TESTS/compat/28efd354/state.tar.gz"
  before=$(records) files=$(files_in "$SPEC/.quorate")
  run_expect 1 quorate state migrate
  assert_contains "$ERR" "the spec names no store"
  use_s3_state
  run_expect 0 quorate state migrate -json
  assert_eq "$(json "$WORK/OUT" '.clusters[] | [.cluster, .runs, .backups, .already_there] | @csv')" '"test",11,4,0' "copied"
  run_expect 0 quorate state migrate
  assert_contains "$OUT" "copied 0 runs and 0 backups, 15 already there"
  assert_eq "$(files_in "$SPEC/.quorate")" "$files" "the local state"
  for id in runs/served-test as-left-test.json; do s3 "quorate/team/$id" | cmp - "$SPEC/.quorate/$id"; done
  mv "$SPEC/.quorate" "$WORK/old"
  assert_eq "$(records)" "$before" "the records in the store"
  run_expect 0 quorate backup verify all
  assert_contains "$OUT" "4 backups verified"
  run_expect 1 quorate state migrate
  assert_contains "$ERR" "there is no local state"
}

finds_damage_and_prunes() {
  local id folder removed
  id=$(basename "$(find "$WORK/old/backups" -mindepth 1 -maxdepth 1 | sort | tail -n 1)")
  folder=quorate/team/backups/test/$id
  cp "$WORK/old/backups/$id/snapshot.db" "$WORK/changed"
  printf x | dd of="$WORK/changed" bs=1 seek=9000 conv=notrunc status=none
  s3 "$folder/snapshot.db" -X PUT --data-binary "@$WORK/changed"
  run_expect 1 quorate backup verify "s3://$folder"
  assert_contains "$OUT" "snapshot.db: damaged: its SHA-256 is"
  s3 "$folder/snapshot.db" -X PUT --data-binary short
  # An unfinished upload is not a backup, broken or not.
  s3 quorate/team/backups/test/killed/incomplete -X PUT --data-binary x
  run_expect 0 quorate backup list -json
  assert_eq "$(json "$WORK/OUT" '[.count, (.broken | length)] | @csv')" 3,1 "complete and broken backups"
  s3 "$folder/snapshot.db" -X PUT --data-binary "@$WORK/old/backups/$id/snapshot.db"
  run_expect 0 quorate backup prune -json -var keep=1
  removed=$(json "$WORK/OUT" '.prune.removed[].id')
  [[ -n $removed ]] || fail "nothing was pruned: $OUT"
  for id in $removed; do assert_not_contains "$(s3_keys quorate)" "backups/test/$id"; done
  run_expect 0 quorate backup verify all
}

encrypts_while_migrating() {
  local key
  for key in first second stranger; do age-keygen -o "$WORK/$key" 2>/dev/null; done
  set_backup 'to = "s3://quorate/vault"' "encrypt_to = [\"$(age-keygen -y "$WORK/first")\", \"$(age-keygen -y "$WORK/second")\"]"
  run_expect 0 quorate state migrate -source="$WORK/old"
  assert_eq "$(s3_keys quorate | sed -n 's|^vault/test/.*/||p' | sort -u | xargs)" \
    "manifest.json manifest.json.sha256 snapshot.db.age v2.tar.gz.age" "the files"
  s3 "quorate/$(s3_keys quorate | grep -m 1 '^vault/.*manifest.json$')" -o "$WORK/manifest.json"
  assert_matches_schema "$WORK/manifest.json"
  run_expect 0 quorate backup verify all -json
  assert_eq "$(json "$WORK/OUT" '[.backups[].decrypted] | unique | @csv')" false "decrypted without a key"
  QUORATE_AGE_IDENTITY=$(cat "$WORK/second") run_expect 0 quorate backup verify all -json
  assert_eq "$(json "$WORK/OUT" '[.backups[].decrypted] | unique | @csv')" true "decrypted with a key"
  QUORATE_AGE_IDENTITY_FILE=$WORK/stranger run_expect 1 quorate backup verify all
  assert_contains "$OUT" "is not encrypted to any of the given age keys"
  key=$(grep ^AGE "$WORK/first")
  run_expect 1 quorate backup verify all -age-key="$key"
  assert_contains "$ERR" "it is a key, not a path"
  assert_not_contains "$OUT$ERR" "${key: -20}"
  set_backup "encrypt_to = [\"$key\"]"
  run_expect 1 quorate validate
  assert_contains "$OUT$ERR" "This is a private key"
  assert_not_contains "$OUT$ERR" "${key: -20}"
  set_backup
}

opens_released_buckets() {
  opens_bucket_of ed257fed
  opens_bucket_of 82c32f8b
}

opens_bucket_of() { # COMMIT
  local fixtures=$TESTS/compat/$1 bucket=released-$1 key run
  rm -rf "$WORK/objects"
  mkdir "$WORK/objects"
  tar -C "$WORK/objects" -xzf "$fixtures/bucket.tar.gz"
  s3 "$bucket" -X PUT
  find "$WORK/objects" -type f -printf '%P\n' | while read -r key; do
    s3 "$bucket/$key" -X PUT --data-binary "@$WORK/objects/$key"
  done
  S3_BUCKET=$bucket use_s3_state
  run_expect 0 quorate runs -json
  assert_eq "$(json "$WORK/OUT" '[.runs[].kind] | sort | join(" ")')" "create membership recover" "the runs"
  for run in "$WORK"/objects/team/runs/*/; do
    run_expect 0 quorate runs show "$(basename "$run")" -json
    assert_eq "$(json "$WORK/OUT" '[.. | .seq? | numbers] | length')" "$(wc -l <"$run/journal.jsonl")" "journal lines"
  done
  QUORATE_AGE_IDENTITY_FILE=$fixtures/identity.txt run_expect 0 quorate backup verify all -json
  assert_eq "$(json "$WORK/OUT" '[.backups[].decrypted] | @csv')" true,true "decrypted backups"
  use_s3_state
}

refuses_a_store_that_ignores_conditions() {
  local header port
  s3 open -X PUT
  for header in If-None-Match If-Match; do
    port=$("$TESTS/tools/free-ports" 1)
    "$TESTS/tools/careless-s3" "$port" "${S3_PORTS[0]}" "$header" &
    on_exit stop_child $!
    wait_for 10 "the relay listens" curl -fsS --noproxy '*' "http://127.0.0.1:$port/open"
    S3_BUCKET=open S3_ENDPOINT=http://127.0.0.1:$port use_s3_state
    run_expect 1 quorate apply -auto-approve
    assert_contains "$ERR" "the store does not honor $header,"
    assert_no_output "objects after the refusal" s3_keys open
  done
  assert_no_file "$SPEC/members"
}

explains_access_problems() {
  S3_BUCKET=misspelled use_s3_state
  run_expect 1 quorate plan
  assert_contains "$ERR" "the bucket does not exist"
  use_s3_state
  AWS_SECRET_ACCESS_KEY=hush-wrong run_expect 1 quorate runs
  assert_contains "$ERR" "the store denied access"
  assert_not_contains "$ERR" hush-wrong
  AWS_ACCESS_KEY_ID=reader run_expect 0 quorate runs
  AWS_ACCESS_KEY_ID=reader run_expect 1 quorate backup prune
  assert_contains "$ERR" "the store denied access"
}

# The metadata service is a mock on loopback.
uses_an_instance_role() {
  local port
  port=$("$TESTS/tools/free-ports" 1)
  python3 - "$port" <<'MOCK' &
import http.server, json, sys
class Metadata(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        role = {"AccessKeyId": "dummy", "SecretAccessKey": "dummy-secret", "Token": "", "Expiration": "2999-01-01T00:00:00Z"}
        self.send_response_only(200)
        self.end_headers()
        self.wfile.write((json.dumps(role) if self.path.endswith("/role") else "role").encode())
    do_PUT = do_GET
http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Metadata).serve_forever()
MOCK
  on_exit stop_child $!
  wait_for 10 "the mock listens" curl -fsS --noproxy '*' "http://127.0.0.1:$port/"
  export AWS_METADATA_ENDPOINT=http://127.0.0.1:$port AWS_EC2_METADATA_SERVICE_ENDPOINT=http://127.0.0.1:$port
  unset AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY
  run_expect 1 quorate runs
  assert_contains "$ERR" "there are no credentials for the store"
  AWS_EC2_METADATA_DISABLED=false run_expect 0 quorate runs -json
  assert_eq "$(json "$WORK/OUT" .count)" 11 "runs read with the role"
}

start_s3
use_process_spec records 'release = "3.5.37"'
for scenario in migrates_a_released_state finds_damage_and_prunes encrypts_while_migrating opens_released_buckets \
  refuses_a_store_that_ignores_conditions explains_access_problems uses_an_instance_role; do
  log "$scenario"
  "$scenario"
done
