#!/usr/bin/env bash
# `import` writes the first spec of an existing cluster, and that spec plans no changes. This covers plain processes,
# locally and over SSH, and tests/e2e/hosts/observe/import.sh covers systemd units. Import never overwrites a file, and
# explains why when it cannot write a spec.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

import() { (cd "$WORK/new" && "$QUORATE" import "$@"); }
hosts() { find "$SPEC/members" \( -name data -o -name log \) -prune -o -printf '%p %y %m %s %T@ %l\n' | sort; }

imported() {
  local before
  before=$(hosts)
  mkdir "$WORK/new"
  run_expect 0 import "-process=$SPEC/members" -name=prod
  assert_contains "$OUT" "Wrote cluster.hcl: cluster prod, 3 members at 3.2.32: m1, m2 and m3."
  assert_contains "$OUT" "reports no changes"
  assert_eq "$(hosts)" "$before" "files on the hosts"
  cat "$WORK/new/cluster.hcl"
  run_expect 0 "$QUORATE" "-chdir=$WORK/new" validate
  run_expect 0 "$QUORATE" "-chdir=$WORK/new" fmt -check
  run_expect 0 "$QUORATE" "-chdir=$WORK/new" plan -detailed-exitcode
  assert_contains "$OUT" "No changes. Cluster prod matches the spec: 3 members at 3.2.32."
  run_expect 0 "$QUORATE" "-chdir=$WORK/new" drift
  run_expect 0 "$QUORATE" "-chdir=$WORK/new" status -json
  assert_eq "$(json "$WORK/OUT" '[.status.members[].name] | join(" ")')" "m1 m2 m3" members
  # Options that all members share are declared in the spec, and compared with the running ones.
  echo --snapshot-count=5000 | tee -a "$SPEC"/members/m?/args >/dev/null
  for member in m1 m2 m3; do
    stop_manually "$member"
    start_manually "$member"
    wait_for 30 "$member responds" responds "$member"
  done
  # A second spec in the same directory would declare the same members twice.
  run_expect 1 import "-process=$SPEC/members" -out=second.hcl
  assert_contains "$ERR" "would make the spec in this directory invalid"
  [[ ! -e $WORK/new/second.hcl ]] || fail "the second spec was written"
  run_expect 0 "$QUORATE" "-chdir=$WORK/new" validate
  mkdir "$WORK/new/more"
  run_expect 0 import "-process=$SPEC/members" -out=more/second.hcl -json
  assert_eq "$(json "$WORK/OUT" '[.type, .format, .version, (.problems | length)] | @csv')" '"import",1,"3.2.32",0' "import -json"
  grep -qE '^    snapshot-count += "5000"$' "$WORK/new/more/second.hcl" || fail "settings: $(cat "$WORK/new/more/second.hcl")"
}

# The same members over SSH, with one host name for all or one for each member.
by_ssh() {
  local found=()
  # A user who can see the processes of other tests has to select the members.
  [[ $(id -u) == 0 ]] || found=("-process=$SPEC/members")
  start_sshd ssh box other
  mkdir "$WORK/by-ssh"
  by_ssh_is_clean "${found[@]}" box
  assert_eq "$(grep -c 'host = "box"' "$WORK/by-ssh/cluster.hcl")" 3 "members with host box"
  by_ssh_is_clean "-process=$SPEC/members" m1=box m3=other
  assert_eq "$(grep -c 'host = "other"' "$WORK/by-ssh/cluster.hcl")" 1 "members with host other"
  run_expect 1 import -process=members "-ssh-config=$WORK/ssh/ssh_config" -out=third.hcl box
  assert_contains "$ERR" "must be an absolute path"
  run_expect 1 import "-process=$SPEC" "-ssh-config=$WORK/ssh/ssh_config" -out=third.hcl box
  assert_contains "$ERR" "no member started by quorate is running under $SPEC"
}
by_ssh_is_clean() {
  rm -f "$WORK/by-ssh/cluster.hcl"
  run_expect 0 "$QUORATE" "-chdir=$WORK/by-ssh" import "-ssh-config=$WORK/ssh/ssh_config" -name=prod "$@"
  assert_contains "$OUT" "cluster prod, 3 members at 3.2.32: m1,"
  assert_contains "$OUT" "reports no changes"
  run_expect 0 "$QUORATE" "-chdir=$WORK/by-ssh" plan -detailed-exitcode
  assert_contains "$OUT" "No changes. Cluster prod matches the spec: 3 members at 3.2.32."
}

refuses() {
  cp "$WORK/new/cluster.hcl" "$WORK/whole"
  run_expect 1 import "-process=$SPEC/members"
  assert_contains "$ERR" "import never overwrites a file"
  cmp "$WORK/new/cluster.hcl" "$WORK/whole"
  run_expect 1 import "-process=$WORK/new" -out=third.hcl
  assert_contains "$ERR" "contains no member directories"
  run_expect 1 import -out=third.hcl
  assert_contains "$ERR" "no host given"
  run_expect 1 import -out=third.hcl -- -oProxyCommand=x
  run_expect 1 import -out=third.hcl "x y"
  run_expect 1 import -out=third.hcl 127.0.0.1:1
  assert_contains "$ERR" "cannot generate a spec"
  stop_manually m2
  assert_no_file "$WORK/new/third.hcl"
  run_expect 2 import "-process=$SPEC/members" "-out=$WORK/degraded/cluster.hcl"
  assert_contains "$OUT" "Cause: m2 is stopped."
  start_manually m2
}

# The members have options that 3.6 removed. Raising the version and allowing rewrites is enough.
upgraded() {
  local member spec=$WORK/upgraded/cluster.hcl
  "$TESTS/cluster/stop" "$SPEC"
  use_process_spec to_3_6 'settings = { snapshot-count = "200" }'
  apply 3.5.37
  for member in m1 m2 m3; do
    stop_manually "$member"
    printf '%s\n' --enable-v2=true --proxy-failure-wait=1000 --discovery-fallback=proxy >>"$SPEC/members/$member/args"
    start_manually "$member"
    wait_for 30 "$member responds" responds "$member"
  done
  etcdctl3 put kept yes >/dev/null
  # The spec owns all options of plain processes, and import says that it leaves these out.
  run_expect 2 import "-process=$SPEC/members" "-out=$spec" "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz"
  assert_contains "$OUT" "the plan has changes"
  sed -i 's/^  version = .*/  version = "3.6.18"\n  rollout {\n    settings = "rewrite"\n    soak = "0s"\n  }/' "$spec"
  run_expect 0 "$QUORATE" "-chdir=$WORK/upgraded" validate
  run_expect 0 "$QUORATE" "-chdir=$WORK/upgraded" apply -auto-approve
  at_version 3.6.18
  run_expect 0 "$QUORATE" "-chdir=$WORK/upgraded" plan -detailed-exitcode
  run_expect 0 "$QUORATE" "-chdir=$WORK/upgraded" drift
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32 3.5.37 3.6.18
use_process_spec import
apply 3.2.32
for part in imported by_ssh refuses; do
  log "$part"
  "$part"
done
log "an upgrade from the imported spec"
upgraded
