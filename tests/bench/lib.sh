# shellcheck shell=bash
# What the benchmarks share. Source it after tests/lib.sh.

# Builds what is measured, unless QUORATE_BUILT=1 says that $BUILD has it.
if [[ $QUORATE_PROFILE == release && -z ${QUORATE_BUILT:-} ]]; then
  (cd "$REPO" && cargo build --release --bin quorate --example writer --example load --example schema 2>&1 | tail -n 1)
fi

# column KIND FIELD: prints a field of the lines in $WORK/rows that begin with KIND, in ascending order.
column() { awk -v kind="$1" -v field="$2" '$1 == kind { print $field }' "$WORK/rows" | sort -n; }
median() { column "$@" | awk '{ v[NR] = $1 } END { print NR % 2 ? v[(NR + 1) / 2] : (v[NR / 2] + v[NR / 2 + 1]) / 2 }'; }
largest() { column "$@" | tail -n 1; }
# ratio KIND BASELINE FIELD: the ratio of the medians.
ratio() { awk -v a="$(median "$1" "$3")" -v b="$(median "$2" "$3")" 'BEGIN { printf "%.2f", a / b }'; }
seconds_since() { awk -v a="$1" -v b="$EPOCHREALTIME" 'BEGIN { printf "%.3f", b - a }'; }
# waits_of WRITER: prints the milliseconds of its longest stall and of its slowest write.
waits_of() { jq -r '"\(.longest_stall_ms) \(.slowest_write_ms)"' "$WORK/$1/verdict"; }

# Runs on a host until the file `stop` exists, then prints the longest time between two healthy answers of the port $1. It
# starts no process, so that it leaves the processors to what is measured.
# shellcheck disable=SC2016 # the host expands these
monitor='rm -f stop; exec {tick}<> <(:); last= longest=0 port=$1
healthy() {
  { printf "GET /health HTTP/1.0\r\n\r\n" >&3 && read -rt 1 -u 3 _ status _ && [[ $status == 200 ]]; } 3<>"/dev/tcp/127.0.0.1/$port"
}
while :; do
  if healthy 2>/dev/null; then
    now=${EPOCHREALTIME/./}
    [[ -n $last ]] || echo started
    ((now - ${last:-now} <= longest)) || longest=$((now - last))
    last=$now
    [[ ! -e stop ]] || break
  fi
  read -rt 0.05 -u "$tick"
done
echo "$longest"'

# downtimes KIND PORT "HOST..." CMD...: runs CMD, and adds a row with the downtime of each HOST.
downtimes() {
  local kind=$1 port=$2 hosts=$3 host pids=()
  shift 3
  for host in $hosts; do
    on_host "$host" bash -s "$port" <<<"$monitor" >"$WORK/$host.monitor" &
    pids+=($!)
    wait_for 60 "the monitor on $host starts" grep started "$WORK/$host.monitor"
  done
  "$@"
  for host in $hosts; do on_host "$host" touch stop; done
  wait "${pids[@]}"
  for host in $hosts; do
    awk -v row="$kind $host" 'END { printf "%s %.2f\n", row, $1 / 1e6 }' "$WORK/$host.monitor" | tee -a "$WORK/rows"
    rm "$WORK/$host.monitor"
  done
}

# Prints the peak memory in KB of the process with this command line, without its children, once it has exited.
peak_memory() {
  local pid name value peak=0
  sleep 0.5
  pid=$(pgrep -of "^$1")
  while [[ -e /proc/$pid/exe ]]; do
    { while read -r name value _; do [[ $name != VmHWM: ]] || peak=$value; done <"/proc/$pid/status"; } 2>/dev/null || true
    sleep 0.5
  done
  echo "$peak"
}

# print_profile BEGIN END FILE: prints where the time went between these two moments, from the output of a command with -json.
print_profile() {
  jq -rs --argjson begin "$1" --argjson ending "$2" -f "$TESTS/bench/profile.jq" "$3"
}
