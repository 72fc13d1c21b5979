# shellcheck shell=bash
# Shared helpers for the end-to-end tests: specs copied from tests/specs/KIND, commands that run on them, clusters of
# plain processes, and test data. Source it after tests/lib.sh. Each test uses one spec at a time.

# shellcheck disable=SC2034 # OUT and ERR are set by run_expect
RELEASES=$WORK/releases

# use_spec NAME KIND: sets $SPEC to a copy of tests/specs/KIND, with the variables from stdin.
use_spec() {
  SPEC=$WORK/$1
  mkdir -p "$SPEC"
  cp "$TESTS/specs/$2"/*.hcl "$SPEC/"
  cat >"$SPEC/test.auto.hclvars"
}

# use_process_spec NAME [LINE...]: a spec of plain processes on free ports, with LINEs as extra variables. Its processes
# are stopped at exit.
use_process_spec() {
  use_spec "$1" process < <(process_variables "${@:2}")
  on_exit "$TESTS/cluster/stop" "$SPEC"
}

# add_to_cluster LINE: adds a line at the end of the cluster block.
add_to_cluster() { sed -i "/^cluster /,/^}/s|^}|  $1\n}|" "$SPEC/cluster.hcl"; }
# Removes the spec's backup block, with which `drift` expects a backup.
without_backup_block() { sed -i '/^  backup {$/,/^  }$/d; /^  backup { .* }$/d' "$SPEC/cluster.hcl"; }

process_variables() {
  local ports
  mapfile -t ports < <("$TESTS/tools/free-ports" 6)
  printf 'releases = "%s"\nports = { m1_client = %s, m1_peer = %s, m2_client = %s, m2_peer = %s, m3_client = %s, m3_peer = %s }\n' \
    "$RELEASES" "${ports[@]}"
  [[ $# -eq 0 ]] || printf '%s\n' "$@"
}

# The client URLs of a process spec.
endpoints() {
  local member list=()
  for member in m1 m2 m3; do list+=("$(endpoint "$member")"); done
  (IFS=, && echo "${list[*]}")
}
endpoint() { echo "http://127.0.0.1:$(sed -n "s/^ports = .*$1_client = \([0-9]*\).*/\1/p" "$SPEC/test.auto.hclvars")"; }

# Most scripts check details, so these helpers pass -verbose to the commands that have it. For the default output, run
# "$QUORATE" itself.
quorate() {
  local command
  command_words "$1"
  "${IN_NET[@]}" "$QUORATE" -chdir="$SPEC" "${command[@]}" "${@:2}"
}
# command_words COMMAND: sets the caller's array `command`.
command_words() {
  command=("$1")
  case $1 in recover | restart | defrag | plan | apply | show | rollback | restore | status) command+=(-verbose) ;; esac
  case $1 in apply | defrag | reboot | recover | restart | restore | rollback) command+=("${ACCEPTED[@]}") ;; esac
}
# accept RULE...: from now on, the commands that change the cluster accept these decisions, and no others.
ACCEPTED=()
accept() { ACCEPTED=("${@/#/-accept=}"); }

# undecided RULE COMMAND...: the command must ask for this decision, and leave the members' processes as they are.
undecided() {
  local rule=$1 before
  shift
  before=$(etcd_processes)
  run_expect 1 "$@"
  assert_contains "$ERR" "-accept=$rule"
  assert_contains "$ERR" "Nothing was changed."
  assert_output "$before" "the processes after the refusal of $rule" etcd_processes
}
etcd_processes() {
  local host
  [[ -n ${LAB_DIR:-} ]] || { running && return; }
  for host in h1 h2 h3; do on_host "$host" 'pgrep -x etcd' 2>/dev/null || echo none; done
}

# bad_release DIR DEFINE...: creates a release directory whose etcd 3.2.32 is built from bad_etcd.c, next to a good
# 3.1.20. BAD_VERSION and BAD_BESIDE override these two versions. BAD_REAL is the path of the real binary, if it runs on
# another machine.
bad_release() {
  local dir=$1 name real version=${BAD_VERSION:-3.2.32}
  shift
  real=$("$TESTS/fixtures/get" "$version")
  "$TESTS/fixtures/release-dir" "$dir" "${BAD_BESIDE:-3.1.20}" "$version"
  name=$(cd "$dir" && echo "etcd-v$version"-*.tar.gz)
  tar -C "$dir" -xzf "$dir/$name"
  cc -O1 -static "${@/#/-D}" "-DREAL=\"${BAD_REAL:-$real/etcd}\"" -o "$dir/${name%.tar.gz}/etcd" "$TESTS/specs/bad_etcd.c"
  tar -C "$dir" -I 'gzip -1' -cf "$dir/$name" "${name%.tar.gz}"
  rm -r "${dir:?}/${name%.tar.gz}"
  (cd "$dir" && sha256sum -- *.tar.gz >SHA256SUMS)
}

# apply VERSION [OPTION...]: must succeed and leave no changes pending.
apply() {
  local version=$1
  shift
  run_expect 0 quorate apply -auto-approve -var "release=$version" "$@"
  APPLIED=$OUT
  note_done "$version: "
  assert_no_changes "$version"
}

# note_done [PREFIX]: checks that the last command printed its "Done in" line, and prints it as a note.
note_done() {
  grep -qE '^Done in ' "$WORK/OUT" || fail "no 'Done in': $OUT"
  echo "note: ${1-}$(grep -E '^Done in ' "$WORK/OUT")"
}

# Checks that the plan has no changes, and leaves its output in $OUT.
assert_no_changes() {
  run_expect 0 quorate plan -detailed-exitcode -var "release=$1"
  assert_contains "$OUT" "No changes."
}

# Succeeds once no host script is running, since they outlive a killed controller. Then removes the restart timer, as a reboot
# does, so that the next run finds the member as the killed one has left it.
scripts_exited() {
  exits_with 1 pgrep -f "sh -s -- (.*[.]timer [^ ]+ )?[0-9a-f]{24} $SPEC/members" >/dev/null || return
  rm -rf "$SPEC"/members/.quorate/*.timer
}

# refused VERSION RULE WORD...: checks that plan and apply exit with 1, print RULE and every WORD, and change no
# process.
refused() {
  local version=$1 rule=$2 word before
  shift 2
  before=$(running)
  run_expect 1 quorate plan -detailed-exitcode -var "release=$version"
  assert_contains "$OUT$ERR" "$rule"
  for word in "$@"; do assert_contains "$OUT$ERR" "$word"; done
  assert_contains "$OUT$ERR" "Nothing was changed."
  run_expect 1 quorate apply -auto-approve -var "release=$version"
  assert_contains "$OUT$ERR" "$rule"
  assert_output "$before" "processes after a refusal" running
}

# at_version VERSION: checks that every member runs VERSION and that the cluster version matches.
at_version() {
  local member version minor
  minor=$(cut -d. -f1-2 <<<"$1")
  for member in m1 m2 m3; do
    version=$(curl -fsS -m 2 "$(endpoint "$member")/version")
    assert_eq "$(text_field etcdserver <<<"$version")" "$1" "version of $member"
    assert_eq "$(text_field etcdcluster <<<"$version" | cut -d. -f1-2)" "$minor" "cluster version at $member"
  done
}

# Prints `PID EXE` for each etcd under the spec's directory, sorted.
running() {
  { find /proc -maxdepth 2 -path '/proc/[0-9]*/exe' -lname "$SPEC/*/etcd" -printf '%h %l\n' 2>/dev/null || true; } |
    sed 's|^/proc/||' | sort -k2
}
pid_of() { running | awk -v exe="$SPEC/members/$1/etcd" '$2 == exe { print $1 }'; }

# Starts a member of a process spec without quorate, using the current args and env files in its directory.
start_manually() {
  local dir=$SPEC/members/$1 args variables
  mapfile -t args <"$dir/args"
  mapfile -t variables < <(grep -s = "$dir/env")
  (cd "$dir" && exec env "${variables[@]}" setsid --fork "$dir/etcd" "${args[@]}" >>"$dir/log" 2>&1 </dev/null)
}
stop_manually() {
  local pid
  pid=$(pid_of "$1")
  kill "-${2:-TERM}" "$pid"
  wait_for 20 "$1 has exited" test ! -e "/proc/$pid/exe"
}
responds() { curl -fsS -m 2 "$(endpoint "$1")/health" | grep true; }
# Sends a burst of health requests, as monitoring would over time.
send_health_requests() {
  local member
  for _ in 1 2 3 4 5; do
    for member in m1 m2 m3; do responds "$member" >/dev/null || fail "$member is not healthy"; done
  done
}

# etcdctl_at ENDPOINTS ARG...: runs etcdctl 3.5, in the lab's network and with its client certificate if there are any.
etcdctl_at() { ETCDCTL_API=3 "${IN_NET[@]}" "$("$TESTS/fixtures/get" 3.5.37)/etcdctl" --endpoints "$1" "${CURL_TLS[@]}" "${@:2}"; }
# The same for all members, and for the one on a lab host: lab_etcdctl ARG..., host_etcdctl HOST ARG...
# shellcheck disable=SC2153 # from etcd.env
lab_etcdctl() { etcdctl_at "$ENDPOINTS" "$@"; }
host_etcdctl() { etcdctl_at "http${CURL_TLS[0]:+s}://10.77.0.1${1#h}:2379" "${@:2}"; }

# open_watch, close_watch: a client of a process spec that keeps a watch open on m1, over plain HTTP.
open_watch() {
  "$("$TESTS/fixtures/get" 3.5.37)/etcdctl" --endpoints "$(endpoint m1)" watch /watched >/dev/null 2>&1 </dev/null &
  WATCHER=$!
  on_exit stop_child "$WATCHER"
  wait_for 20 "the watch is open" has_watch_streams 1
}
close_watch() {
  stop_child "$WATCHER"
  wait_for 20 "the watch is closed" has_watch_streams 0
}
has_watch_streams() { curl -fsS -m 2 "$(endpoint m1)/metrics" | grep -x "etcd_debugging_mvcc_watch_stream_total $1"; }

# etcdctl3 ARG...: runs etcdctl with the v3 API against all members of a process spec.
etcdctl3() { etcdctl_at "$(endpoints)" "$@"; }

# put_data_v2 URL, put_data_v3: write a sample of every kind of data that a cluster can have.
put_data_v2() {
  local i curl=(curl -fsS -m 5 -o /dev/null "${CURL_TLS[@]}")
  for i in 1 2 3; do
    "${IN_NET[@]}" "${curl[@]}" -X PUT -d value="v2 value $i ♥" "$1/v2/keys/data/dir%20$i/key"
  done
  "${IN_NET[@]}" "${curl[@]}" -X PUT -d dir=true "$1/v2/keys/data/empty"
  "${IN_NET[@]}" "${curl[@]}" -X PUT -d value= "$1/v2/keys/data/nothing"
  "${IN_NET[@]}" "${curl[@]}" -X PUT -d value=hidden "$1/v2/keys/data/_hidden"
  "${IN_NET[@]}" "${curl[@]}" -X PUT -d value=passing -d ttl=3600 "$1/v2/keys/data/passing"
  "${IN_NET[@]}" "${curl[@]}" -X DELETE "$1/v2/keys/data/nothing"
}
put_data_v3() {
  local i lease
  for i in 1 2 3; do etcdctl3 put "data/$i" "v3 value $i ♥" >/dev/null; done
  lease=$(etcdctl3 lease grant 3600 | awk '{ print $2 }')
  etcdctl3 put --lease="$lease" data/leased value >/dev/null
  etcdctl3 put data/gone value >/dev/null
  etcdctl3 del data/gone >/dev/null
  head -c 200000 /dev/zero | tr '\0' x | etcdctl3 put data/large >/dev/null
}
CURL_TLS=()

# Prints the data from put_data_* as one text, without the TTLs, which change over time.
data_v2() {
  "${IN_NET[@]}" curl -fsS -m 5 "${CURL_TLS[@]}" "$1/v2/keys/data?recursive=true&sorted=true&quorum=true" |
    jq -cS 'del(.. | .ttl?)'
}
data_v3() { etcdctl3 get --prefix data/ -w json | jq -cS '[.kvs[] | [.key, .value, .mod_revision, .lease]]'; }

# Print the newest run's journal, and the number of journals.
journal() {
  local all=("$SPEC"/.quorate/runs/*/journal.jsonl)
  if [[ -e ${all[0]} ]]; then echo "${all[-1]}"; fi
}
journals() {
  local all=("$SPEC"/.quorate/runs/*/journal.jsonl)
  if [[ -e ${all[0]} ]]; then echo "${#all[@]}"; else echo 0; fi
}

# watch_processes FILE: appends the process list at least ten times per second, until $WORK/enough exists.
watch_processes() {
  local tick
  exec {tick}<> <(:)
  while [[ ! -e $WORK/enough ]]; do
    { echo "-- all processes" && ps -eo args; } >>"$1"
    read -rt 0.05 -u "$tick" || true
  done
}
processes_watched() { (($(grep -c '^-- all processes' "$1") > 20)) || fail "too few process lists were recorded"; }

# in_background ARG...: runs quorate in the background, and returns once its run has started or it has exited. Sets $RUN
# to its pid, and writes its output to $WORK/run.
in_background() {
  local before command
  before=$(journals)
  command_words "$1"
  # Background jobs ignore SIGINT, so restore the default that an interactive run has.
  "${IN_NET[@]}" env --default-signal=INT,HUP,TERM "$QUORATE" -chdir="$SPEC" "${command[@]}" "${@:2}" >"$WORK/run" 2>&1 </dev/null &
  RUN=$!
  on_exit stop_child "$RUN"
  wait_for 90 "the run's journal" started_or_exited "$before"
}
started_or_exited() { [[ $(journals) -gt $1 ]] || ! kill -0 "$RUN" 2>/dev/null; }
# run_ended STATUS: waits for the background run and checks its exit status.
run_ended() {
  local status=0
  wait "$RUN" || status=$?
  assert_eq "$status" "$1" "exit code; $(tail -n 30 "$WORK/run")"
}

# journal_reaches PID NUMBER [PATTERN]: waits until NUMBER lines of the newest journal match the extended regular
# expression (default: any line), or the process exits. It follows the file instead of polling, so it returns
# immediately.
journal_reaches() {
  local seen
  seen=$(grep -c -m "$2" -E "${3:-^}" < <(exec timeout 120 tail --pid="$1" -s 0.2 -n +1 -F "$(journal)" 2>/dev/null)) || true
  [[ $seen -ge $2 ]] || ! kill -0 "$1" 2>/dev/null || fail "timed out after 120 s waiting for $2 journal lines that match ${3:-any}"
}
# entry_of ENTRY EFFECT: prints the pattern for such a journal line, e.g. `entry_of intent stop`.
entry_of() { echo "\"entry\":\"$1\".*\"(type|effect)\":\"$2\""; }

# use_lab_spec NAME KIND [LINE...]: a spec for the lab's hosts.
use_lab_spec() {
  use_spec "$1" "$2" < <(printf '%s\n' "releases = \"$RELEASES\"" "${@:3}")
  ln -s "$LAB_DIR/ssh_config" "$SPEC/ssh_config"
}

# each_lab_host CMD...: runs CMD with each host's name.
each_lab_host() {
  local host
  for host in h1 h2 h3; do "$@" "$host"; done
}

# lab_at_version VERSION: checks the server version and the cluster version that each host reports.
lab_at_version() {
  local url version
  # shellcheck disable=SC2153 # from etcd.env
  for url in ${ENDPOINTS//,/ }; do
    version=$("${IN_NET[@]}" curl -fsS -m 5 --retry 10 --retry-delay 1 --retry-connrefused "${CURL_TLS[@]}" "$url/version" | jq -r '[.etcdserver, .etcdcluster] | join(" ")')
    assert_eq "$version" "$1 ${1%.*}.0" "versions at $url"
  done
}

# assert_pages_show FILE PAGE...: checks that FILE has each line of the `text` blocks in these how-to pages or sections, apart from
# numbers, times, IDs, member names and paths.
assert_pages_show() {
  local page missing
  for page in "${@:2}"; do
    page_blocks "how-to/$page" text | awk NF | without_particulars >"$WORK/shown"
    [[ $(wc -l <"$WORK/shown") -gt 5 ]] || fail "too little output was found in $page"
    missing=$(without_particulars <"$1" | comm -13 - "$WORK/shown")
    assert_empty "$missing" "lines of $page that were not printed"
  done
}
without_particulars() {
  sed -E 's|/[^ ]*/members/|DIR/|g; s/\b[0-9][0-9a-fTZr.,:-]*( ?(ms|s|B|KB|MB|GB)\b)?/N/g; s/\bm[0-9]\b/M/g; s/[ -]+/ /g; s/^ //' | sort -u
}
