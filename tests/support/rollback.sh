# shellcheck shell=bash
# Shared helpers for the rollback tests: a client that writes numbered keys and records when each was acknowledged, and
# readers for each member's local data. Source it after tests/support/lib.sh.

# start_sequence API: writes seq/000001, seq/000002, ... (v2 or v3) until stop_sequence. Each acknowledged key adds a
# line "KEY NANOSECONDS" to $WORK/seq.
start_sequence() {
  : >"$WORK/seq"
  rm -f "$WORK/seq.stop"
  sequence "$1" "$(endpoints)" &
  SEQUENCE=$!
  on_exit stop_child "$SEQUENCE"
  wait_for 20 "the first numbered key" test -s "$WORK/seq"
}
stop_sequence() {
  touch "$WORK/seq.stop"
  wait "$SEQUENCE" || fail "the sequence writer exited with $?"
}
# Writes about eight keys per second. At full speed it would use a whole CPU.
sequence() {
  local api=$1 urls url number=0 key tick
  IFS=, read -ra urls <<<"$2"
  exec {tick}<> <(:)
  until [[ -e $WORK/seq.stop ]]; do
    number=$((number + 1))
    printf -v key 'seq/%06d' "$number"
    for url in "${urls[@]}"; do
      if "put_$api" "$url" "$key" >/dev/null 2>&1; then
        echo "$key ${EPOCHREALTIME/[.,]/}000" >>"$WORK/seq"
        break
      fi
    done
    read -rt 0.12 -u "$tick" || true
  done
}
put_v2() { curl -fsS -m 3 -X PUT -d "value=$2" "$1/v2/keys/$2"; }
# From etcd 3.4 on, V3_GATEWAY must be v3.
put_v3() {
  local key
  key=$(printf '%s' "$2" | base64)
  curl -fsS -m 3 "$1/${V3_GATEWAY:-v3alpha}/kv/put" -d "{\"key\":\"$key\",\"value\":\"$key\"}"
}

# data_of MEMBER API: prints the member's local data, without a quorum read.
data_of() {
  case $2 in
    v2) curl -fsS -m 10 "$(endpoint "$1")/v2/keys/?recursive=true&sorted=true" | jq -cS 'del(.. | .ttl?)' ;;
    v3)
      etcdctl_at "$(endpoint "$1")" get --prefix "" --consistency=s -w json | jq -cS '[.kvs[] | [.key, .value, .mod_revision, .lease]]'
      ;;
  esac
}
sequence_of() {
  case $2 in
    v2) data_of "$1" v2 | jq -r '.. | .key? // empty | select(startswith("/seq/")) | .[1:]' ;;
    v3) data_of "$1" v3 | jq -r '.[] | .[0] | @base64d | select(startswith("seq/"))' ;;
  esac | sort
}

# assert_same_data API: checks that all members have the same data. No client may be writing.
assert_same_data() {
  local member
  for member in m1 m2 m3; do data_of "$member" "$1" >"$WORK/data.$member"; done
  for member in m2 m3; do
    cmp -s "$WORK/data.m1" "$WORK/data.$member" || fail "m1 and $member have different data ($1)"
  done
}

# Prints when the newest run asked its last member to stop, in nanoseconds.
last_stop() {
  date -d "$(jq -r 'select(.entry == "intent" and .effect.operation.type == "stop") | .at' "$(journal)" | tail -n 1)" +%s%N
}

# nothing_lost_before NANOSECONDS API: checks that every member has all writes that were acknowledged before that time.
# Later writes may be lost.
nothing_lost_before() {
  local member acknowledged missing
  acknowledged=$(awk -v before="$1" '$2 < before { print $1 }' "$WORK/seq" | sort)
  [[ $(wc -l <<<"$acknowledged") -gt 10 ]] || fail "too few numbered keys before the last stop"
  for member in m1 m2 m3; do
    missing=$(comm -23 <(echo "$acknowledged") <(sequence_of "$member" "$2"))
    [[ -z $missing ]] || fail "acknowledged before the last copy but missing on $member: $(head -n 5 <<<"$missing" | xargs) ($(wc -l <<<"$missing") keys)"
  done
}

no_markers() { assert_no_output "leftover marker files and staged copies" find "$SPEC/members" -name '*.quorate-replacing' -o -name '*.quorate-in-*'; }
