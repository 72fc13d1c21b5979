# shellcheck shell=bash
# Helpers for tests with an S3 store: a real seaweedfs on loopback with dummy credentials. Source it after
# tests/support/lib.sh.

# start_s3: starts the store with the bucket "quorate", and stops it at exit. Sets S3_ENDPOINT, and replaces all AWS
# variables and files, so that no command can reach another store or a metadata service.
start_s3() {
  local name
  for name in "${!AWS_@}"; do unset "$name"; done
  WEED=$("$TESTS/fixtures/conda" seaweedfs=4.18)/weed
  mapfile -t S3_PORTS < <("$TESTS/tools/free-ports" 8)
  S3_ENDPOINT=http://127.0.0.1:${S3_PORTS[0]}
  export AWS_ACCESS_KEY_ID=dummy AWS_SECRET_ACCESS_KEY=dummy-secret AWS_ENDPOINT_URL=$S3_ENDPOINT AWS_EC2_METADATA_DISABLED=true
  export AWS_CONFIG_FILE=$WORK/s3/config AWS_SHARED_CREDENTIALS_FILE=$WORK/s3/credentials
  mkdir -p "$WORK/s3/data"
  # The bucket "open" needs no signature, so that a relay can change the requests.
  jq -n '{identities: [
    {name: "test", credentials: [{accessKey: "dummy", secretKey: "dummy-secret"}], actions: ["Admin", "Read", "Write", "List"]},
    {name: "reader", credentials: [{accessKey: "reader", secretKey: "dummy-secret"}], actions: ["Read", "List"]},
    {name: "anonymous", actions: ["Read:open", "Write:open", "List:open"]}]}' >"$WORK/s3/users.json"
  on_exit kill_s3
  launch_s3
}

# launch_s3: starts the store's process, with the data that it had.
launch_s3() {
  env -i -C "$WORK/s3" HOME="$WORK/s3" "$WEED" server -dir=data -ip=127.0.0.1 -master.telemetry=false \
    -master.raftHashicorp -master.electionTimeout=500ms -master.heartbeatInterval=100ms \
    -master.volumeSizeLimitMB=1024 -volume.max=64 -volume.minFreeSpace=0 -s3 -s3.config=users.json -s3.port.iceberg=0 \
    -s3.port="${S3_PORTS[0]}" -s3.port.grpc="${S3_PORTS[1]}" -master.port="${S3_PORTS[2]}" -master.port.grpc="${S3_PORTS[3]}" \
    -volume.port="${S3_PORTS[4]}" -volume.port.grpc="${S3_PORTS[5]}" -filer.port="${S3_PORTS[6]}" -filer.port.grpc="${S3_PORTS[7]}" \
    -filer.localSocket=filer.sock -s3.localSocket=s3.sock >>"$WORK/s3/log" 2>&1 </dev/null &
  S3_PID=$!
  wait_for 60 "the store accepts writes" s3_is_ready
}
s3_is_ready() {
  s3 quorate -X PUT || true
  s3 quorate/ready -X PUT --data-binary ready && s3 quorate/ready -X DELETE
}
kill_s3() {
  [[ -n $S3_PID ]] || return 0
  kill -9 "$S3_PID"
  wait "$S3_PID" 2>/dev/null || true
  S3_PID=
  rm -f /tmp/seaweedfs-*-{"${S3_PORTS[1]}","${S3_PORTS[3]}","${S3_PORTS[5]}","${S3_PORTS[7]}"}.sock
}

# s3 BUCKET[/KEY] [CURL OPTION...]: sends a signed request.
s3() {
  curl -fsS -m 30 --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 --user dummy:dummy-secret \
    -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -H 'Content-Type: application/octet-stream' "${@:2}" "$S3_ENDPOINT/$1"
}
# s3_keys BUCKET: prints all keys.
s3_keys() { s3 "$1?list-type=2" | { grep -oP '(?<=<Key>)[^<]*' || true; } | sort; }

# serve TOOL ARG...: runs a server from tests/tools until exit, with a free port as its first argument. Sets PORT.
serve() {
  PORT=$("$TESTS/tools/free-ports" 1)
  "$TESTS/tools/$1" "$PORT" "${@:2}" &
  on_exit stop_child $!
  wait_for 10 "$1 listens" accepts_connections "$PORT"
}
accepts_connections() { : <>"/dev/tcp/127.0.0.1/$1"; }

# start_relay [PEM [TLS_VERSION]]: starts tests/tools/faulty-s3 in front of the store, with HTTPS if PEM has a certificate
# and its key. Sets RELAY to its URL.
# shellcheck disable=SC2034,SC2120 # RELAY is for the caller, and the arguments are optional
start_relay() {
  faults
  serve faulty-s3 "${S3_PORTS[0]}" "$WORK/s3" "$@"
  RELAY=http${1:+s}://127.0.0.1:$PORT
}
# faults [LINE...]: replaces the relay's faults, and clears its log.
# shellcheck disable=SC2120 # the lines are optional
faults() {
  printf '%s\n' "$@" >"$WORK/s3/faults"
  : >"$WORK/s3/requests"
}
# requests FILTER: applies a jq filter to the list of requests in the relay's log.
requests() { jq -rs "$1" "$WORK/s3/requests"; }
# assert_faults FAULT...: checks which faults the relay has injected.
assert_faults() { assert_output "$*" "injected faults" requests '[.[].fault | values] | sort | join(" ")'; }

# use_s3_state [LINE...]: keeps the state of $SPEC under s3://quorate/team, with LINEs as further attributes.
# shellcheck disable=SC2120 # the lines are optional
use_s3_state() {
  printf '%s\n' 'quorate {' 'state "s3" {' "bucket = \"${S3_BUCKET:-quorate}\"" 'prefix = "team"' \
    "endpoint = \"$S3_ENDPOINT\"" "$@" '}' '}' >"$SPEC/state.hcl"
  allow_plain_backups
}

# Sets `encrypt = false` in each backup block of $SPEC, unless its file already has a choice.
allow_plain_backups() {
  local file
  for file in "$SPEC"/*.hcl; do
    grep -qE '^ *encrypt(_to)? +=' "$file" || sed -i '/^  backup {$/a encrypt = false # further' "$file"
  done
}

# set_backup [LINE...]: replaces the further attributes of a process spec's backup block. A bucket gets plain backups,
# unless a line says otherwise.
set_backup() {
  sed -i '/# further$/d' "$SPEC/cluster.hcl"
  local line
  for line in "$@"; do sed -i "/^  backup {/a $line # further" "$SPEC/cluster.hcl"; done
  if [[ -e $SPEC/state.hcl || $* == *://* ]]; then allow_plain_backups; fi
}

# fresh_checkout NAME: copies a process spec without its state directory to $WORK/NAME, as a CI job would get it.
fresh_checkout() {
  rm -rf "${WORK:?}/$1"
  mkdir "$WORK/$1"
  cp "$SPEC"/*.hcl "$SPEC"/*.hclvars "$WORK/$1/"
  sed -i "s|dir = \"members\"|dir = \"$SPEC/members\"|" "$WORK/$1/cluster.hcl"
}
# from NAME CMD...: runs a helper with that copy as the spec.
from() { SPEC=$WORK/$1 "${@:2}"; }

# run_page PAGE: runs all quorate commands of a how-to in the spec's directory, with $BACKUP as the ID.
run_page() {
  local commands command words
  mapfile -t commands < <(page_text "how-to/$1" | sed -n 's/^    quorate //p')
  [[ ${#commands[@]} -gt 0 ]] || fail "docs/how-to/$1 has no commands"
  for command in "${commands[@]}"; do
    read -ra words <<<"${command/ ID/ ${BACKUP-}}"
    [[ ${words[0]} != restore ]] || words+=(-auto-approve "${ACCEPTED[@]}")
    run_expect 0 "$QUORATE" -chdir="$SPEC" "${words[@]}"
  done
}
