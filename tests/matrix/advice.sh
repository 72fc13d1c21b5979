# shellcheck shell=bash
# The repairs of the fault matrix, by a newcomer who has no spec and does only what `status -json` suggests. It may use
# the fault's name to choose hosts for `import`, and never to choose a cure. Source it after tests/matrix/repairs.sh.

# Including `import`, and not counting `status`.
MAX_COMMANDS=3
MAX_STATUS_LINES=28

# Half of the cases name one host, and let `import` find the others. That is a broken one, if it can show its options.
hosts_to_import() {
  if [[ $LOAD == writer || $FAULT == unstarted-voter-majority ]]; then
    for host in "${MEMBERS[@]}"; do echo "$host=$(address_of "$host")"; done
  elif [[ ${#GONE[@]} == 0 ]]; then
    address_of h1
  else
    address_of "$INTACT"
  fi
}

follow_advice() {
  local commands=1 round steps step hosts
  mapfile -t hosts < <(hosts_to_import)
  import_spec 2 "${hosts[@]}"
  assert_contains "$(<"$WORK/output")" "Cause: "
  run_expect 2 "${IN_NET[@]}" "$QUORATE" -chdir="$SPEC" status
  assert_at_most "$(wc -l <"$WORK/OUT")" "$MAX_STATUS_LINES" "lines of status: $OUT"
  [[ $EXPECT != advised ]] || assert_cause
  for ((round = 0; round < 6; round++)); do
    if quorate status -json >"$WORK/status"; then return; fi
    assert_matches_schema "$WORK/status"
    json "$WORK/status" '.status.causes[] | "cause: \(.kind): \(.summary)"'
    # The hosts that are gone stay gone.
    mapfile -t steps < <(jq -c '[.status.causes[0].cures[]? | select(all(.steps[]; .action != "make-reachable"))][0].steps[]?' "$WORK/status")
    [[ ${#steps[@]} -gt 0 ]] || fail "status suggests nothing: $(json "$WORK/status" '[.status.wrong[].found] | join("; ")')"
    for step in "${steps[@]}"; do
      [[ $(jq -r .type <<<"$step") != command ]] || ((++commands <= MAX_COMMANDS)) || fail "too many commands: $step"
      take_step "$step"
    done
    # A repair on a host has no gate that waits for the member.
    [[ $EXPECT != advised ]] || retry 60 "the cluster is healthy" quorate status
  done
  fail "the cluster is still unhealthy after $round rounds"
}

# Checks that the fault is the only cause, and that no cure discards data.
assert_cause() {
  run_expect 2 quorate status -json
  assert_eq "$(json "$WORK/OUT" '[.status.causes[] | .kind, .members[]] | join(" ")')" "$CAUSE ${CULPRITS:-${VICTIMS[*]}}" "the causes"
  for command in -replace recover restore; do assert_not_contains "$(json "$WORK/OUT" '.status.causes')" "$command"; done
  [[ $CAUSE != link-broken ]] || assert_link_stops_restart
}

assert_link_stops_restart() {
  assert_eq "$(json "$WORK/OUT" .status.quorum.may_fail)" 0 "the failures tolerated"
  run_quorate 1 restart -auto-approve
  assert_contains "$(<"$WORK/output")" peer-links
}

take_step() {
  local words member
  member=$(jq -r .member <<<"$1")
  if jq -e '.type == "host" and .command' <<<"$1" >/dev/null; then
    for member in $(jq -r '.members[]' <<<"$1"); do at "$member" "$(jq -r .command <<<"$1")"; done
    return
  fi
  case $(jq -r '.edit // .action // .type' <<<"$1") in
    command)
      mapfile -t words < <(jq -r '.args[]' <<<"$1")
      # The advice accepts no decision, and a survivor without a raft snapshot cannot bump its revision.
      [[ ${words[0]} != recover ]] || words+=(-accept=revisions-go-back)
      run_quorate 0 "${words[@]}" -auto-approve
      ;;
    add-member) add_to_spec "$(jq -r '"member \"\(.member)\" {\\n\([.attributes | to_entries[] | "\(.key) = \"\(.value)\"\\n"] | add)}"' <<<"$1")" ;;
    set-address) move_member "$member" "$(spare_for "$member")" ;;
    free-disk-space) for member in $(jq -r '.members[]' <<<"$1"); do clear_disk_full "$member"; done ;;
    raise-limit | release-lock | fix-certificates | repair-network) clear_fault ;;
    start) for member in $(jq -r '.members[]' <<<"$1"); do start_member "$member"; done ;;
    *) fail "this fault should not need: $1" ;;
  esac
}
spare_for() { echo "${SPARES[${1#h} - 1]}"; }
start_member() { at "$1" systemctl --no-block start etcd || for_containers "$1" start; }
