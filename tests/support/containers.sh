# shellcheck shell=bash
# Shared helpers for tests of members in containers, which work on an imported spec. Source it after tests/support/lib.sh.

# import_lab NAME [OPTION...]: imports the lab's cluster from h1 into $SPEC, with no soak and with rewriting of settings.
import_lab() {
  SPEC=$WORK/$1
  mkdir "$SPEC"
  run_expect 0 quorate import "-ssh-config=$LAB_DIR/ssh_config" "${@:2}" 10.77.0.11
  assert_contains "$OUT" "reports no changes."
  grep -q '^  rollout {$' "$SPEC/cluster.hcl" || add_to_cluster 'rollout {\n    settings = "rewrite"\n  }'
  sed -i 's/^  rollout {$/&\n    soak = "0s"/' "$SPEC/cluster.hcl"
}

# starts_from_import LINE: imports from h1 while no member runs. The spec must have LINE, and its apply must start the cluster.
starts_from_import() {
  SPEC=$WORK/stopped
  mkdir "$SPEC"
  run_expect 2 quorate import "-ssh-config=$LAB_DIR/ssh_config" 10.77.0.11
  assert_contains "$(<"$SPEC/cluster.hcl")" "$1"
  apply_spec
  run_expect 0 quorate status
}

allow_downtime() { sed -i 's/^  rollout {$/&\n    allow_downtime = true/' "$SPEC/cluster.hcl"; }
declare_version() { sed -i "s/^\( *version *= *\)\"[^\"]*\"/\1\"$1\"/" "$SPEC/cluster.hcl"; }

# Applies the spec, which must leave no changes pending. Leaves the output of apply in $APPLIED.
# shellcheck disable=SC2034 # for the caller
apply_spec() {
  run_expect 0 quorate apply -auto-approve
  APPLIED=$OUT
  run_expect 0 quorate plan -detailed-exitcode
}

change_version() {
  declare_version "$1"
  apply_spec
}

# plan_refused RULE WORD...: checks that plan exits with 1, and prints RULE and every WORD.
plan_refused() {
  local word
  run_expect 1 quorate plan
  for word in "$@"; do assert_contains "$OUT$ERR" "$word"; done
}

# definitions HOST: prints the owner, mode and text of the files that may start the host's container, and any file
# that quorate has left next to them.
# shellcheck disable=SC2016 # the host expands these
definitions() {
  on_host "$1" 'find /etc/etcd.env /etc/.etcd* /etc/systemd/system /usr/local/bin /opt/etcd -maxdepth 1 -type f 2>/dev/null | sort |
    while read -r file; do stat -c "%n %U:%G %a" "$file" && cat "$file"; done'
}
save_definitions() { definitions "$1" >"$WORK/$1.definitions"; }
# changed_lines HOST: prints the lines that differ from the saved ones, without indentation.
changed_lines() { definitions "$1" | exits_with '0|1' diff "$WORK/$1.definitions" - | sed -n 's/^\([<>]\)[[:space:]]*/\1 /p'; }
assert_same_definitions() { assert_no_output "changes on $1" changed_lines "$1"; }

etcd_pids() { each_lab_host on_host_first 'pgrep -f ^/usr/local/bin/etcd'; }
on_host_first() { on_host "$2" "$1"; }

# On a busy machine, doctor may find a slow disk.
doctor_reports() { assert_contains "$(quorate doctor 2>&1 || true)" "no access to the hosts"; }
