# shellcheck shell=bash
# A spec of several one-member clusters of plain processes. Source it after tests/support/lib.sh.

# use_fleet_spec [VERSION]
# shellcheck disable=SC2120 # the version is optional
use_fleet_spec() {
  SPEC=$WORK/fleet
  mkdir -p "$SPEC"
  on_exit "$TESTS/cluster/stop" "$SPEC"
  printf 'variable "release" {\n  default = "%s"\n}\n' "${1:-3.1.20}" >"$SPEC/variables.hcl"
}

# add_cluster NAME [LINE...]: declares a cluster in NAME.hcl, with LINEs in its block. CONNECTION replaces the local one.
add_cluster() {
  local name=$1 ports drift='drift { ignore = ["backup-recent"] }'
  [[ $* != *'drift {'* ]] || drift=
  mapfile -t ports < <("$TESTS/tools/free-ports" 2)
  cat >"$SPEC/$name.hcl" <<SPEC
cluster "$name" {
  version = var.release
  $(printf '%s\n' "${@:2}")
  ${CONNECTION:-connection \"local\" {\}}
  runtime "process" { dir = "$SPEC/$name" }
  release { url = "file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz" }
  backup {
    verify  = "hash"
    encrypt = false
  }
  $drift
  rollout {
    soak           = "0s"
    ready_timeout  = "1m"
    allow_downtime = true
  }
  member "m1" {
    address    = "127.0.0.1"
    client_url = "http://127.0.0.1:${ports[0]}"
    peer_url   = "http://127.0.0.1:${ports[1]}"
  }
}
SPEC
}

# add_unreachable_cluster NAME [LINE...]: its ssh fails without opening a connection.
add_unreachable_cluster() {
  echo 'ProxyCommand false' >"$WORK/no_ssh"
  CONNECTION="connection \"ssh\" { config_file = \"$WORK/no_ssh\" }" add_cluster "$@"
}

fleet() { "$QUORATE" -chdir="$SPEC" "$@"; }

version_of() { curl -fsS -m 5 "$(sed -n 's/.*client_url = "\(.*\)"/\1/p' "$SPEC/$1.hcl")/version" | text_field etcdserver; }
pid_in() { running | awk -v exe="$SPEC/$1/m1/etcd" '$2 == exe { print $1 }'; }

# Prints NAME=OUTCOME for each row of the last table in the last command's JSON.
outcomes() { jq -rs 'map(select(.type == "fleet")) | last | .clusters | map("\(.cluster)=\(.outcome)") | join(" ")' "$WORK/OUT"; }
# assert_row NAME PATTERN: the last command's text has a table row for NAME that matches PATTERN.
assert_row() { grep -qE "^$1  .*$2" "$WORK/OUT" || fail "no row '$1 … $2' in: $OUT"; }

# runs_in_order: prints the start and the end of each run in the last command's JSON, as +NAME and -NAME.
runs_in_order() {
  jq -rs 'map(select(.type == "event") | .cluster as $name | [.event | .. | .entry? | strings] |
    if index("run-started") then "+\($name)" elif index("run-ended") then "-\($name)" else empty end) | join(" ")' "$WORK/OUT"
}
