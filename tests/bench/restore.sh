#!/usr/bin/env bash
# Compares `quorate restore` with the script in tests/baseline, on three lab hosts.
#
#   tests/bench/restore.sh [ROUNDS [MEGABYTES [large|small|kubernetes]]]
#
# KINDS="script stored file encrypted log" chooses what is restored, and may add "backup" and "replace". Like quorate, the script
# first saves a snapshot of the cluster. `stored` is a verified backup in the default store. LIMIT=100mbit limits the
# controller's link to the hosts. Each row has the seconds of the whole command, those until the members served, the peak
# memory in MB, and the seconds of the run beside the plan's estimate. Needs root, and twelve times the data on disk.
# SNAPSHOT=FILE restores that file instead of generated data.
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"
use_support containers store follow
. "$TESTS/bench/lib.sh"
. "$TESTS/bench/data.sh"

rounds=${1:-3}
kinds=${KINDS:-script stored file encrypted log}
version=3.5.37

count_keys() { lab_etcdctl --command-timeout 2m get --prefix / --limit 1 --keys-only -w json | jq .count; }

# Stores an encrypted backup in S3, and 10,000 revisions after it. Sets `base` and `moment` to their IDs.
record() {
  start_s3
  "$TESTS/lab/expose" "${S3_PORTS[0]}" &
  on_exit stop_child $!
  export AWS_ENDPOINT_URL=http://10.77.0.1:${S3_PORTS[0]}
  age-keygen -o "$WORK/key" 2>/dev/null
  add_to_cluster 'backup {\n  }'
  local store=('to = "s3://quorate/bench"' "endpoint = \"$AWS_ENDPOINT_URL\"" "encrypt_to = [\"$(age-keygen -y "$WORK/key")\"]") revision
  set_backup "${store[@]}" 'verify = "hash"'
  start_service recorder -follow
  until has_ranges 'length == 1'; do
    kill -0 "$SERVICE"
    sleep 2
  done
  "${IN_NET[@]}" "$LOAD" fill "${ENDPOINTS%%,*}" --prefix later/ --keys 10000 --batch 1 --workers 64 >/dev/null
  revision=$(lab_etcdctl get x -w json | jq .header.revision)
  log_reaches "$revision"
  stop_service
  set_backup "${store[@]}"
  base=$(ranges '.[0].bases[0]')
  moment=$base-r$revision
}

by_script() {
  local begin=$EPOCHREALTIME
  "${IN_NET[@]}" "$("$TESTS/fixtures/get" "$version")/etcdctl" --endpoints "${ENDPOINTS%%,*}" snapshot save "$WORK/before.db" >/dev/null 2>&1
  "${IN_NET[@]}" "$TESTS/baseline/restore.sh" "$WORK/large.db"
  echo "script $(seconds_since "$begin") $(seconds_since "$begin")" | tee -a "$WORK/rows"
}

by_quorate() { # KIND ARG...
  local begin=$EPOCHREALTIME job total times
  "${IN_NET[@]}" "$QUORATE" -chdir="$SPEC" "${@:2}" >"$WORK/output" 2>&1 </dev/null &
  job=$!
  peak_memory "$QUORATE -chdir=$SPEC" >"$WORK/memory" &
  wait "$job" || fail "$1: $(tail -n 30 "$WORK/output")"
  total=$(seconds_since "$begin")
  wait $!
  times=$(jq -rs --argjson begin "$begin" --argjson memory "$(<"$WORK/memory")" '
    def seconds: (.at[:19] + "Z" | fromdate) + ("0" + .at[19:-1] | tonumber);
    def rounded: . * 10 | round / 10;
    (map(select(.effect.effect == "compare-restored"))[0] // last | seconds - $begin | rounded) as $served
    | "\($served) \($memory / 1024 | round) \((last | seconds) - (first | seconds) | rounded)"' "$(journal)")
  echo "$1 $total $times $(grep -o 'About [^.]*' "$WORK/output" || true)" | tee -a "$WORK/rows"
  jq -rs 'map(if .entry == "outcome" then [.took_ms, .effect.effect] else [.waited_ms, "gate"] end | select(.[0] > 100) | join(" "))
    | "  ms: " + join(", ")' "$(journal)"
}

make_snapshot "$version" "${2:-200}" "${3:-large}"
"$TESTS/fixtures/release-dir" "$RELEASES" "$version"
start_lab 3
lab_etcd "$version" --config env
import_lab bench
add_to_cluster "release { url = \"file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz\" }"
prepare_hosts
for host in h1 h2 h3; do on_host "$host" systemctl restart etcd; done
# Any earlier command would have cached the release.
wait_for 30 "a first backup" quorate backup
rm -rf "$SPEC"/.quorate/backups/2*
[[ -z ${LIMIT:-} ]] || "${IN_NET[@]}" tc qdisc add dev br0 root tbf rate "$LIMIT" burst 256k latency 50ms

for ((round = 1; round <= rounds; round++)); do
  for kind in $kinds; do
    [[ $kind != @(encrypted|log) || -n ${base:-} ]] || record
    [[ $kind != stored ]] || stored=$("${IN_NET[@]}" "$QUORATE" -chdir="$SPEC" backup >/dev/null && basename "$SPEC"/.quorate/backups/2*)
    sync
    case $kind in
      script) by_script ;;
      stored) by_quorate stored restore -auto-approve "$stored" ;;
      file) by_quorate file restore -auto-approve -accept=data-of-another-cluster "$WORK/large.db" ;;
      encrypted) by_quorate encrypted restore -auto-approve "-age-key=$WORK/key" "$base" ;;
      log) by_quorate log restore -auto-approve "-age-key=$WORK/key" "$moment" ;;
      backup) by_quorate backup backup ;;
      replace) by_quorate replace apply -auto-approve -replace=h2 ;;
    esac
    assert_eq "$(count_keys)" "${keys:=$(count_keys)}" "the keys after $kind"
    for host in h1 h2 h3; do on_host "$host" "rm -rf $DATA.old $DATA.quorate-replaced-* /usr/local/lib/quorate"; done
    rm -rf "$SPEC"/.quorate/backups/2* "$WORK/before.db"
  done
done

echo "$(($(stat -L -c %s "$WORK/large.db") / 1000000)) MB, $keys keys, medians of $rounds, relative to ${kinds%% *}:"
for kind in $kinds; do
  echo "  $kind: $(median "$kind" 2) s ($(ratio "$kind" "${kinds%% *}" 2)), served after $(median "$kind" 3) s ($(ratio "$kind" "${kinds%% *}" 3))"
done
