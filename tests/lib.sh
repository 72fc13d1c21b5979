# shellcheck shell=bash
# Shared helpers for the test scripts: paths, assertions, waiting, cleanup and the writer client. Most scripts
# get it through tests/prelude.sh. Each script is one test with its own directory, $WORK.

set -euo pipefail

# shellcheck disable=SC2034 # used by the scripts that source this file
{
  REPO=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
  TESTS=$REPO/tests
  BUILD=${CARGO_TARGET_DIR:-$REPO/target}/${QUORATE_PROFILE:-debug}
  QUORATE=$BUILD/quorate
  WRITER=$BUILD/examples/writer
  LOAD=$BUILD/examples/load
}
WORK=$(mktemp -d "${TMPDIR:-/tmp}/quorate-test.XXXXXX")

# Cleanup commands, run in reverse order at exit. Add one with: on_exit CMD ARG...
undo=()
on_exit() { undo+=("$(printf '%q ' "$@")"); }
run_undo() {
  local status=$? i
  # Run every cleanup command, even if an earlier one fails.
  set +e
  for ((i = ${#undo[@]} - 1; i >= 0; i--)); do eval "${undo[i]}"; done
  if [[ -n ${QUORATE_KEEP:-} || ($status != 0 && -n ${QUORATE_KEEP_FAILED:-}) ]]; then
    echo "kept: $WORK"
  else
    rm -rf "$WORK"
  fi
  exit "$status"
}
trap run_undo EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 143' TERM

log() { echo "-- $*"; }

fail() {
  echo "FAILED at ${BASH_SOURCE[-1]##*/}:${BASH_LINENO[-2]}: $*"
  exit 1
}

need_root() { [[ $(id -u) == 0 ]] || fail "needs root"; }

. "$TESTS/assertions.sh"

# run_expect STATUS CMD...: runs CMD and checks its exit status. Stores stdout in $OUT and stderr in $ERR, and in files
# with those names under $WORK. Validates quorate's JSON output against the schemas.
# shellcheck disable=SC2034 # OUT and ERR are for the caller
run_expect() {
  local expected=$1 status=0
  shift
  "$@" >"$WORK/OUT" 2>"$WORK/ERR" </dev/null || status=$?
  OUT=$(cat "$WORK/OUT")
  ERR=$(cat "$WORK/ERR")
  [[ $status == "$expected" ]] ||
    fail "exit $status, expected $expected: $*"$'\n'"$(tail -n 40 "$WORK/OUT" "$WORK/ERR")"
  # A usage error prints no JSON.
  [[ " $* " != *quorate*" -json "* || -z $OUT ]] || assert_matches_schema "$WORK/OUT"
}

# assert_matches_schema FILE...: validates JSON lines, saved plans and manifest.json against docs/reference/schema.
assert_matches_schema() { "$BUILD/examples/schema" "$@" || fail "JSON does not match its schema: $*"; }

# wait_for SECONDS WHAT CMD...: retries CMD until it succeeds, and fails the test on timeout. SECONDS is for an idle
# machine, and is tripled because tests run in parallel.
wait_for() {
  local seconds=$(($1 * 3)) what=$2 deadline tries=0
  shift 2
  deadline=$((SECONDS + seconds))
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < deadline)) || fail "timed out after $seconds s waiting for: $what"
    # Slow down after the first attempts, because polling takes CPU from the process being waited for.
    if ((tries++ < 10)); then sleep 0.02; else sleep 0.1; fi
  done
}

json() { jq -r "$2" "$1"; }

# page_text PAGE: prints a page of the docs. PAGE is a path under docs/ without .md, and PATH#ANCHOR is one section with its
# subsections. The other lines are printed empty, so that line numbers stay those of the file.
page_text() {
  local path anchor
  IFS='#' read -r path anchor <<<"$1"
  awk -v wanted="$anchor" '
    /^```/ { fenced = !fenced }
    !fenced && /^#+ / {
      if (length($1) <= level) level = 0
      anchor = tolower(substr($0, length($1) + 2))
      gsub(/[^a-z0-9_ -]/, "", anchor)
      gsub(/ /, "-", anchor)
      if (anchor == wanted) found = level = length($1)
    }
    { print (wanted == "" || level ? $0 : "") }
    END { exit wanted != "" && !found }' "$REPO/docs/$path.md" || fail "the docs have no $1"
}

# page_blocks PAGE LANGUAGE: prints the content of the code blocks in that language.
page_blocks() { page_text "$1" | awk -v fence="\`\`\`$2" '/^```/ { ours = $0 == fence; next } ours'; }

# text_field NAME: prints the first string field NAME in the JSON on standard input. Starts no process, because it is
# used for polling and jq starts more slowly than etcd responds.
text_field() {
  local text
  IFS= read -r -d '' text || true
  [[ $text =~ \"$1\":\ *\"([^\"]*)\" ]] && echo "${BASH_REMATCH[1]}"
}

# start_cluster NAME VERSION [OPTION...]: starts a cluster of plain processes under $WORK/NAME (see
# tests/cluster/start), and stops it at exit.
start_cluster() {
  local name=$1 version=$2
  shift 2
  on_exit "$TESTS/cluster/stop" "$WORK/$name"
  "$TESTS/cluster/start" "$WORK/$name" "$version" "$@"
}

# start_sshd NAME [HOST...]: starts an SSH server on this machine. The client config is $WORK/NAME/ssh_config.
start_sshd() {
  on_exit "$TESTS/sshd/stop" "$WORK/$1"
  "$TESTS/sshd/start" "$WORK/$1" "${@:2}"
  use_fast_cipher "$WORK/$1/ssh_config"
}

# start_lab N [OPTION...]: boots the hosts h1..hN in $LAB_DIR (see tests/lab/up), and shuts them down at exit. Sets
# IN_NET to a command prefix that enters their network.
start_lab() {
  need_root
  export LAB_DIR=$WORK/lab
  IN_NET=("$TESTS/lab/net")
  on_exit "$TESTS/lab/down"
  "$TESTS/lab/up" "$@"
  use_fast_cipher "$LAB_DIR/ssh_config"
}
# The default cipher is half of ssh's CPU cost, and the post-quantum key exchange is most of the rest. Benchmarks keep
# the defaults, as users do.
use_fast_cipher() {
  [[ ${QUORATE_PROFILE:-} == release ]] || printf '%s\n' 'Host *' '  Ciphers aes128-gcm@openssh.com,aes256-gcm@openssh.com' \
    '  KexAlgorithms curve25519-sha256,ecdh-sha2-nistp256' >>"$1"
}
install_engines() { "$TESTS/lab/install-engines" "$@"; }
on_host() { "$TESTS/lab/exec" "$@"; }

# lab_etcd VERSION [OPTION...]: installs etcd without quorate (see tests/lab/install-etcd). Sets ENDPOINTS, UNIT,
# BINARY, DATA, CURL_TLS and WRITER_TLS.
lab_etcd() { lab_install etcd "$@"; }
# lab_install etcd|static-pods|containers|kubernetes VERSION [ARG...]: runs tests/lab/install-KIND, and sets the
# variables that it writes. All but `etcd` need `start_lab N --containers`.
lab_install() {
  "$TESTS/lab/install-$1" "${@:2}"
  shift
  # shellcheck source=/dev/null
  . "$LAB_DIR/etcd.env"
  # A new cluster starts at cluster version 3.0, and reaches its real version within seconds.
  [[ $1 == 2.* || $1 == external ]] || wait_for 20 "the cluster version is ${1%.*}" lab_cluster_version_is "${1%.*}"
}
# shellcheck disable=SC2153 # from etcd.env
lab_cluster_version_is() {
  "${IN_NET[@]}" curl -fsS -m 2 "${CURL_TLS[@]}" "${ENDPOINTS%%,*}/version" | grep "\"etcdcluster\":\"$1\."
}

# start_writer NAME ENDPOINTS [OPTION...]: starts the writer and returns when its first write is acknowledged. The
# IN_NET array is prepended, to run it in a lab's network. Two workers wait 160 ms between writes and one reader 320 ms
# between reads, because full speed would starve the other scripts of CPU. Benchmarks keep the writer's own numbers of them.
start_writer() {
  launch_writer "$@"
  wait_for 60 "the writer's first write" test -e "$WORK/$1/ready"
}
# launch_writer NAME ENDPOINTS [OPTION...]: the same without the wait, for a cluster that has no quorum yet.
launch_writer() {
  local name=$1 endpoints=$2 clients=(--workers 2 --readers 1)
  shift 2
  [[ ${QUORATE_PROFILE:-} != release ]] || clients=()
  mkdir -p "$WORK/$name"
  rm -f "$WORK/$name"/{ready,stop,verdict}
  "${IN_NET[@]}" "$WRITER" --endpoints "$endpoints" --out "$WORK/$name/verdict" "${clients[@]}" \
    --ready-file "$WORK/$name/ready" --stop-file "$WORK/$name/stop" --interval-ms 160 --read-interval-ms 320 "$@" \
    >"$WORK/$name/stdout" 2>"$WORK/$name/stderr" </dev/null &
  eval "writer_$name=$!"
  on_exit stop_child $!
}
IN_NET=()

# stop_writer NAME [STATUS]: stops the writer, prints its summary and checks its exit status (0 means no lost writes or
# stale reads). To read a count: json "$WORK/NAME/verdict" .lost
stop_writer() {
  local name=$1 expected=${2:-0} status=0 pid=writer_$1
  touch "$WORK/$name/stop"
  wait "${!pid}" || status=$?
  cat "$WORK/$name/stderr"
  [[ $status == "$expected" ]] || fail "the writer exited with $status, expected $expected"
}

# Kills a process only if it is a child of this script, because the pid of an exited process may have been reused.
# Then gives it time to exit, because a service first ends what it is doing.
stop_child() {
  [[ $(sed -n 's/^PPid:\t//p' "/proc/$1/status" 2>/dev/null) == "$$" ]] || return 0
  kill "$1" 2>/dev/null || true
  local deadline=$((SECONDS + 30))
  while [[ -e /proc/$1/exe ]] && ((SECONDS < deadline)); do sleep 0.05; done
}
