#!/usr/bin/env bash
# Runs apply in a real terminal (tmux). Each member has one live line that is redrawn in place at any window size. The
# live lines disappear at the end, and every permanent line remains complete and appears once. Key presses leave the
# terminal intact.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

# The time limit for redrawing after a resize.
REDRAWN_WITHIN_MS=1000
# The minimum number of captures that show the members, for each size.
MIN_CAPTURES=12
# The maximum number of captures, out of hundreds, that may catch a redraw halfway.
MAX_HALF_DRAWN=3

# A private server with no config. -u makes captures UTF-8 in any locale.
export TMUX_TMPDIR=$WORK
unset TMUX
in_tmux() { tmux -u -L terminal -f /dev/null "$@"; }
on_exit tmux -L terminal kill-server

# open_pane NAME COLUMNS ROWS: runs `quorate apply` to 3.2.32 in a pane of that size, and returns once the run has
# started. Sets $RUN to its pid, and writes its exit status to $PANE/status and the raw output to $PANE/raw. The pane
# stays open after it exits.
open_pane() {
  local before
  before=$(journals)
  NAME=$1
  PANE=$WORK/pane-$NAME
  mkdir "$PANE" "$PANE/seen"
  {
    printf '%s=%q\n' NAME "$NAME" PANE "$PANE" SPEC "$SPEC" QUORATE "$QUORATE"
    cat <<'END'
# Survive Ctrl-C like an interactive shell, to record the state of the terminal afterward.
trap : INT
stty -g >"$PANE/stty-before"
tmux wait-for "$NAME"
(
  echo "$BASHPID" >"$PANE/pid.new" && mv "$PANE/pid.new" "$PANE/pid"
  exec "$QUORATE" -chdir="$SPEC" apply -auto-approve -var release=3.2.32
)
echo $? >"$PANE/status.new"
stty -g >"$PANE/stty-after"
mv "$PANE/status.new" "$PANE/status"
exec cat
END
  } >"$PANE/script"
  in_tmux new-session -d -x "$2" -y "$3" -s "$NAME" "exec bash '$PANE/script'"
  in_tmux set-option -t "$NAME" history-limit 10000
  in_tmux pipe-pane -t "$NAME" "cat >'$PANE/raw'"
  in_tmux wait-for -S "$NAME"
  wait_for 60 "the pane's command" test -s "$PANE/pid"
  RUN=$(<"$PANE/pid")
  capture_loop &
  CAPTURER=$!
  on_exit stop_child "$CAPTURER"
  wait_for 90 "the run's journal" started_or_exited "$before"
}

# Captures the pane many times per second until its command exits. The first line of each capture has the size and the
# time.
capture_loop() {
  local number=10000
  until [[ -e $PANE/status ]]; do
    in_tmux display-message -p -t "$NAME" "#{pane_width}x#{pane_height} ${EPOCHREALTIME/[.,]/}" \; capture-pane -p -t "$NAME" \
      >"$PANE/seen/$number"
    number=$((number + 1))
    sleep 0.03
  done
}

# resize COLUMNS ROWS: returns once there are enough captures at the new size.
resize() {
  in_tmux resize-window -t "$NAME" -x "$1" -y "$2"
  wait_for 60 "captures of $1x$2" observed "$1x$2"
}
observed() { [[ -e $PANE/status || $(grep -lE "^$1 " "$PANE"/seen/* | xargs grep -lE "$MEMBER" | wc -l) -ge $((3 * MIN_CAPTURES)) ]]; }

# ended STATUS: checks the command's exit status and that the terminal was restored.
ended() {
  wait_for 120 "apply exits in the pane" test -e "$PANE/status"
  wait "$CAPTURER"
  # Join the lines that the terminal wrapped, to get the lines as they were written.
  in_tmux capture-pane -p -J -S - -t "$NAME" >"$PANE/all"
  assert_eq "$(<"$PANE/status")" "$1" "exit code; $(tail -n 30 "$PANE/all")"
  assert_eq "$(in_tmux display-message -p -t "$NAME" '#{cursor_flag} #{alternate_on} #{wrap_flag} #{insert_flag} #{origin_flag}')" "1 0 1 0 0" \
    "cursor shown, alternate screen, wrapping, inserting, origin"
  assert_eq "$(<"$PANE/stty-after")" "$(<"$PANE/stty-before")" "terminal settings"
  # The cursor is in the first column, below all output.
  assert_eq "$(in_tmux display-message -p -t "$NAME" '#{cursor_x}')" 0 "cursor column"
  local row below
  row=$(in_tmux display-message -p -t "$NAME" '#{cursor_y}')
  below=$(in_tmux capture-pane -p -t "$NAME" | sed -n "$((row + 1)),\$p")
  assert_empty "$below" "text below the cursor"
  nothing_live_is_left
}

# How live rows begin: a spinner and the step, the elapsed time, or a member.
SPINNER='^[^ []( [[][0-9]+/[0-9]+[]] (m[0-9]+: )?)'
TIME='^ +[0-9]+ (s|min|h)( [0-9]+ (s|min))? of about '
MEMBER='^  m[0-9]+  [a-z]'

# No fragment of a live row remains anywhere.
nothing_live_is_left() {
  assert_no_match "leftover live lines" -nE "$SPINNER|$TIME|$MEMBER|responds in|no response (for|yet)|healthy, soaking" "$PANE/all"
}

# assert_live_area_intact [SIZE...]: checks that every capture ends with the live area, which has one unbroken line for
# each activity and each member. After a resize, this applies once the area is redrawn. A capture may catch a redraw
# halfway, but the next one must not. Each SIZE must have enough captures that show the members.
assert_live_area_intact() {
  local file size at before='' changed=0 torn=0 half=0 last='' bad
  for file in "$PANE"/seen/*; do
    read -r size at <"$file"
    if [[ $size != "$before" ]]; then changed=$at before=$size; fi
    bad=$(find_defects "$file")
    if [[ -z $bad ]]; then
      last=
    elif [[ $size != "${1-}" && $((at - changed)) -lt $((REDRAWN_WITHIN_MS * 1000)) ]]; then
      torn=$((torn + 1))
    else
      half=$((half + 1))
      [[ -z $last && $half -le $MAX_HALF_DRAWN ]] || fail "$last$bad; $(((at - changed) / 1000)) ms after the change to $size:"$'\n'"$(<"$file")"
      last="$bad; and then: "
    fi
  done
  local seen=()
  for size in "$@"; do
    seen+=("$size $({ grep -lE "^$size " "$PANE"/seen/* || true; } | xargs -r grep -lE "$MEMBER" | wc -l)")
    [[ ${seen[-1]#* } -ge $MIN_CAPTURES ]] || fail "captures with the members: ${seen[*]}"
  done
  [[ $# == 0 ]] || echo "note: captures with the members: ${seen[*]}; not yet redrawn: $torn, half drawn: $half"
}

# find_defects FILE: prints the defects in a capture.
find_defects() {
  awk -v spinner="$SPINNER" -v time="$TIME" -v member="$MEMBER" '
    NR == 1 { next }
    # An activity may wrap onto a second row.
    second && /^    [^ ]/ { second = 0; next }
    { second = 0 }
    $0 ~ spinner {
      live = second = 1
      match($0, spinner)
      if (names || seen[substr($0, 2, RLENGTH)]++) print "twice, or not above the members: " $0
      next
    }
    $0 ~ time { live = 1; if (names) print "not above the members: " $0; next }
    $0 ~ member { live = 1; names = names " " $1; next }
    live && NF { print "below the live area: " $0 }
    END { if (names && names != " m1 m2 m3") print "members:" names }' "$1"
}

# printed_once PATTERN: checks that exactly one whole line matches.
printed_once() { assert_eq "$(grep -cE -- "^$1 *\$" "$PANE/all")" 1 "lines like '$1' in $(sed -n '/^run /,$p' "$PANE/all")"; }

# Each finished step has exactly one line, which is not drawn over, cut or joined.
all_output_is_intact() {
  local step steps=0
  while read -r step; do
    printed_once "\\[$step/8\\] [^:]*: done in [0-9.]+ m?s"
    steps=$((steps + 1))
  done < <(jq -r 'select(.entry == "step-done") | .step' "$(journal)")
  assert_eq "$(grep -E '^\[[0-9]/8\] ' "$PANE/all" | grep -cv '\] clients: ')" "$steps" "lines about steps"
}

# the_summary_comes_last COLUMNS: the summary follows the steps, is laid out for that width, and ends with the outcome.
the_summary_comes_last() {
  local summary label line
  summary=$(sed -n '/^  clients/,$p' "$PANE/all")
  for label in clients backup kept report; do
    grep -qE "^  $label +" <<<"$summary" || fail "no '$label' in the summary: $summary"
  done
  assert_no_match "progress lines follow the summary: $summary" -E '^(\[|run )' <<<"$summary"
  [[ $(collapse_whitespace "$summary") == *" Done in "*": cluster test is at 3.2.32. " ]] || fail "the outcome is not last: $summary"
  # These rows hold no paths, so they are wrapped.
  while read -r line; do
    [[ ${#line} -le $1 ]] || fail "longer than $1 columns: $line"
  done < <(sed -n '1,/^  backup /p' <<<"$summary" | sed '$d')
}

# The screen is never cleared or switched, and no line is erased before it is rewritten. A redraw erases first only if
# lines disappear or the size has changed.
no_flicker() {
  local codes in_place erased_first
  codes=$(grep -aoE $'\x1b(\\[[0-9;?]*[A-Za-z]|c)' "$PANE/raw" | tr -d '\033' | sort | uniq -c)
  assert_no_match "cleared: $codes" -E '\[[0-9]*[23]J|\[[12]K|\[[0-9;]*H| c$|\[\?(1049|1047|47)h' <<<"$codes"
  in_place=$({ grep -aoE $'\r\x1b\\[K' "$PANE/raw" || true; } | wc -l)
  erased_first=$({ grep -aoE $'\r\x1b\\[J\x1b\\[K' "$PANE/raw" || true; } | wc -l)
  [[ $in_place -ge 20 && $in_place -ge $((2 * erased_first)) ]] || fail "redraws in place: $in_place, erased first: $erased_first"
}

an_upgrade_is_watched() {
  open_pane watched 100 30
  journal_reaches "$RUN" 1 "$(entry_of outcome swap-binary)"
  wait_for 60 "captures of 100x30" observed 100x30
  resize 60 15
  resize 200 50
  resize 40 10
  ended 0
  assert_live_area_intact 100x30 60x15 200x50 40x10
  all_output_is_intact
  the_summary_comes_last 40
  no_flicker
  assert_no_changes 3.2.32
}

# Enter only adds a blank line, as usual. Send Ctrl-C while quorate waits for the first member, when no script is
# starting. A script would get the signal if it came before the script has its own process group.
ctrl_c_as_a_key() {
  open_pane once 100 30
  journal_reaches "$RUN" 1 "$(entry_of intent stop)"
  in_tmux send-keys -t once Enter
  journal_reaches "$RUN" 1 "$(entry_of outcome start)"
  in_tmux send-keys -t once C-c
  ended 130
  assert_live_area_intact
  all_output_is_intact
  printed_once 'SIGINT: stopping at the next safe point; send it again to stop immediately'
  assert_eq "$(running | wc -l)" 3 "running members"
  local member
  for member in m1 m2 m3; do wait_for 20 "$member is serving" responds "$member"; done
}

# As in Terraform, quorate prompts for a variable that has no value.
a_value_is_asked_for() {
  in_tmux new-session -d -x 100 -y 40 -s asks "bash -c '\"$QUORATE\" -chdir=\"$SPEC\" plan; echo \"status \$?\"; exec cat'"
  wait_for 30 "the prompt" pane_contains asks "Enter a value:"
  assert_contains "$(pane asks)" "var.release"
  in_tmux send-keys -t asks 3.2.32 Enter
  wait_for 60 "plan exits" pane_contains asks "status 0"
  # The entered value appears in the suggested apply command.
  assert_contains "$(pane asks)" "apply -var release=3.2.32"
}

# An interrupted observation must erase its live line. Otherwise the shell prompt would appear in it.
an_observation_is_interrupted() {
  kill -STOP "$(pid_of m2)"
  in_tmux new-session -d -x 100 -y 40 -s looks "bash -c '\"$QUORATE\" -chdir=\"$SPEC\" plan -var release=3.2.32; exec cat'"
  wait_for 30 "the live line" pane_contains looks "checking the members"
  in_tmux send-keys -t looks C-c
  wait_for 10 "the live line is erased" gone_from looks "checking the members"
  kill -CONT "$(pid_of m2)"
  wait_for 20 "m2 responds" responds m2
}
# Check only the visible pane, because erased text goes into tmux's history.
gone_from() {
  local screen
  screen=$(in_tmux capture-pane -p -t "$1") && [[ $screen != *"$2"* ]]
}
pane() { in_tmux capture-pane -p -J -S - -t "$1"; }
pane_contains() { [[ $(pane "$1") == *"$2"* ]]; }

ctrl_c_twice() {
  # With a member that never starts, the current operation lasts until the second signal, however fast the machine is.
  sed -i "s|^releases = .*|releases = \"$WORK/hangs\"|" "$SPEC/test.auto.hclvars"
  open_pane twice 100 30
  journal_reaches "$RUN" 1 "$(entry_of intent start)"
  in_tmux send-keys -t twice C-c
  journal_reaches "$RUN" 1 '"entry":"stop-requested"'
  # A second signal within half a second counts as the same request.
  sleep 0.6
  in_tmux send-keys -t twice C-c
  ended 130
  local output member
  output=$(collapse_whitespace "$(sed -n '/aborted by a second/,$p' "$PANE/all")")
  for member in m1 m2 m3; do
    [[ $output =~ \ $member\ (is\ up|is\ down|was\ ) ]] || fail "no state for $member in: $(tail -n 30 "$PANE/all")"
  done
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
use_process_spec upgrade 'verify = "hash"' 'soak = "3s"'
apply 3.1.20
log "an upgrade in four window sizes"
an_upgrade_is_watched
use_process_spec keys 'verify = "hash"' 'soak = "2s"'
apply 3.1.20
log "Ctrl-C as a key press"
ctrl_c_as_a_key
log "a variable without a value"
a_value_is_asked_for
log "Ctrl-C while the members are being checked"
an_observation_is_interrupted
log "Ctrl-C twice"
bad_release "$WORK/hangs" EVERYWHERE=0 HANGS=1
use_process_spec hangs 'verify = "hash"'
apply 3.1.20
ctrl_c_twice
