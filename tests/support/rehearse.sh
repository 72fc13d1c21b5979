# shellcheck shell=bash
# Helpers for the tests of `quorate rehearse`. Source it after tests/support/lib.sh.

# The processes and files of all clones of $SPEC.
clone_processes() { exits_with '0|1' pgrep -f "$SPEC/[.]quorate/clone-"; }
clone_is_gone() { ! compgen -G "$SPEC/.quorate/clone-*" >/dev/null && prints_nothing clone_processes; }
assert_no_clone() { clone_is_gone || fail "a clone is left: $(ls "$SPEC/.quorate") $(clone_processes)"; }
remove_kept_clones() {
  local script
  for script in "$SPEC"/.quorate/clone-*/remove; do [[ ! -x $script ]] || "$script"; done
}

# result FILTER: reads the JSON result of the last command.
result() { jq -r "select(.type == \"rehearsal\").rehearsal | $1" "$WORK/OUT"; }
assert_phases() { assert_eq "$(result '[.phases[].kind] | join(" ")')" "$*" "phases"; }

# write_check: creates $SPEC/smoke-test from standard input.
write_check() {
  { printf '#!/bin/sh\nset -eu\n' && cat; } >"$SPEC/smoke-test"
  chmod +x "$SPEC/smoke-test"
}
