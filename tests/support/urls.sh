# shellcheck shell=bash
# Helpers for the tests of TLS, users and addresses. Source it after tests/support/lib.sh.

# declare_block NAME [LINE...]: replaces that block of the cluster block.
declare_block() {
  local file
  file=$(grep -l '^cluster ' "$SPEC"/*.hcl)
  sed -i "/^  $1 {\$/,/^  }\$/d" "$file"
  { sed '$d' "$file" && printf '%s\n' "  $1 {" "${@:2}" '  }' '}'; } >"$WORK/spec.part"
  cat "$WORK/spec.part" >"$file"
}

# Runs a plan with the default output, and keeps that for assert_pages_show.
show_plan() {
  run_expect 2 "${IN_NET[@]}" "$QUORATE" -chdir="$SPEC" plan -detailed-exitcode
  echo "$OUT" >>"$WORK/printed"
  [[ -z ${QUORATE_PRINTED:-} ]] || echo "$OUT" >>"$QUORATE_PRINTED"
}

# kill_in_any_run ENTRY EFFECT: like kill_at for `apply`, which makes a run for each stage.
kill_in_any_run() {
  in_background apply -auto-approve
  wait_for 120 "the journal has $1 $2" newest_journal_has "$(entry_of "$1" "$2")"
  kill -0 "$RUN" 2>/dev/null || fail "the apply has ended: $(tail -n 30 "$WORK/run")"
  kill -KILL "$RUN"
  run_ended 137
  wait_for 30 "the host scripts have exited" scripts_exited
}
newest_journal_has() { grep -E "$1" "$(journal)" || ! kill -0 "$RUN"; }

# Issues writer.pem. With authentication, etcd's gateway rejects a certificate that has a common name.
issue_for_writer() {
  # The test's own spec may not have the CA yet.
  mkdir -p "$WORK/issuer"
  printf '%s\n' 'cluster "issuer" {' 'version = "3.6.18"' 'member "m1" { address = "10.0.0.1" }' 'certificates {' \
    "ca_cert = file(\"$SPEC/ca.pem\")" "ca_key = file(\"$SPEC/ca-key.pem\")" '}' '}' >"$WORK/issuer/cluster.hcl"
  run_expect 0 "$QUORATE" -chdir="$WORK/issuer" cert client writer -no-common-name -out="$SPEC/writer"
  TLS_CLIENT=(--cacert "$SPEC/ca.pem" --cert "$SPEC/writer.pem" --key "$SPEC/writer-key.pem")
  # shellcheck disable=SC2034 # for the caller
  TLS_WRITER=(--ca "${TLS_CLIENT[@]:1}")
}

# listed FIELD: prints the members' peerURLs or clientURLs, sorted.
listed() { lab_etcdctl member list -w json | jq -r ".members[].$1[]" | sort | paste -sd,; }
member_ids() { lab_etcdctl member list | cut -d, -f1 | sort; }
sorted() { tr , '\n' <<<"$1" | sort | paste -sd,; }

# drift_has CHECK...
drift_has() {
  local check
  run_expect 2 quorate drift -json
  for check in "$@"; do assert_contains "$OUT" "\"$check\""; done
}

# move_host HOST: boots the lab's host hN at 10.77.0.2N.
move_host() {
  local edit="s/10.77.0.1${1#h}/10.77.0.2${1#h}/"
  on_host "$1" "sed -i $edit /etc/systemd/network/10-lab.network && sync"
  "$TESTS/lab/power" "$1" off
  sed -i "$edit" "$LAB_DIR"/{ssh_config,known_hosts,hosts}
  "$TESTS/lab/power" "$1" on
  ENDPOINTS=$(sed "$edit" <<<"$ENDPOINTS")
  wait_for 60 "$1 has booted" on_host "$1" true
}
# declare_moved HOST...
declare_moved() {
  local host
  for host in "$@"; do sed -i "s/10.77.0.1${host#h}/10.77.0.2${host#h}/" "$SPEC/cluster.hcl"; done
}
