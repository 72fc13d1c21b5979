# shellcheck shell=bash
# Keeps the transcripts in the docs real. In a `console` block, each `$ COMMAND` line is followed by its output. One script
# runs all the commands of a page or section (see page_text), in order, and passes each to page_shows. QUORATE_WRITE_PAGES=1
# rewrites the output instead of comparing it. Source it after tests/lib.sh.

declare -gA commands_shown=()

# Sets $SHORT to a new directory whose path has a fixed length, because the layout of a plan depends on its paths.
make_short_dir() {
  SHORT=$(mktemp -d /tmp/doc.XXXX)
  on_exit rm -rf "$SHORT"
}

page_commands() { page_blocks "$1" console | sed -n 's/^\$ //p'; }

# page_shows PAGE COMMAND [OMIT...]: checks that the page's next command is COMMAND, and that its output is $OUT. Each OMIT
# is a sed address of lines that the page shows as "…".
page_shows() {
  local start page=$REPO/docs/${1%#*}.md number=$((${commands_shown[$1]:-0} + 1))
  commands_shown[$1]=$number
  assert_eq "$(page_commands "$1" | sed -n "${number}p" | without_variation)" "$(without_variation <<<"$2")" "command $number of $1"
  { echo "\$ $2" && excerpt "${@:3}" <<<"$OUT"; } >"$WORK/transcript"
  start=$(page_text "$1" | awk 'NF && !seen++ { print NR }')
  awk -v start="$start" -v number="$number" -v transcript="$WORK/transcript" '
    /^```/ { ours = $0 == "```console"; replaced = 0 }
    NR > start && ours && /^\$ / { replaced = ++seen == number; if (replaced) while ((getline line <transcript) > 0) print line }
    !replaced' "$page" >"$WORK/page"
  if [[ -n ${QUORATE_WRITE_PAGES:-} ]]; then
    cp "$WORK/page" "$page"
  elif [[ $(without_variation <"$page") != "$(without_variation <"$WORK/page")" ]]; then
    fail "docs/$1 is out of date (see tests/README.md):"$'\n'"$(diff "$page" "$WORK/page")"
  fi
}

# assert_all_shown PAGE...: checks that page_shows has covered every command of these pages.
assert_all_shown() {
  local page
  for page in "$@"; do assert_eq "${commands_shown[$page]:-none}" "$(page_commands "$page" | wc -l)" "commands checked in $page"; done
}

# OMITs for the steps of a plan that change no member, for its last lines, and for the notes that every upgrade has.
# shellcheck disable=SC2034 # for the callers
{
  UNMARKED_STEPS='/^ +[0-9]+  [a-z]/'
  HOW_TO_APPLY='/^Nothing was changed/,$'
  PLAN_FOOTNOTES=('/^Rollback after/,+1' '/^[0-9]+ changes in/')
}

# excerpt [OMIT...]: also omits the progress of a run, which a terminal shows as a live view instead.
excerpt() {
  local address outcome='/^(Done in|Paused after|Backup|Rehearsal of) /'
  local script=(-e "/^[0-9-]{10}T[^ ]* run .* started/,$outcome { $outcome!s/.*/…/ }" -e '/^[0-9-]{10}T/d')
  for address in "$@"; do script+=(-e "$address s/.*/…/"); done
  sed -E "${script[@]}" | awk '
    !NF { blank = 1; next }
    $0 == "…" && last == "…" { blank = 0; next }
    { if (blank) print ""; print; last = $0; blank = 0 }'
}

# Masks what differs between runs: IDs, times, durations, sizes, ports, positions in the log, the directory, the architecture, line
# breaks, and members' names, which depend on the leader. Versions, counts and the order of steps remain.
without_variation() {
  tr -s ' \n' ' ' | sed -E 's/\b[0-9]{8}T[0-9]{6}Z-[0-9a-f]{8}\b|sha256 [0-9a-f]+/ID/g; s/[0-9-]{10}T[0-9:.]+Z/TIME/g
    s/\b([0-9]+ min )?[0-9.]+ ?(ms|s|min)\b/DURATION/g; s/\b[0-9.]+ [KMG]?B\b/SIZE/g; s/(revision|index|raised it above) [0-9]+/\1 N/g
    s/branch [0-9a-f]{8}\b/branch ID/g
    s/\b[0-9a-f]{12,16}(-[0-9a-f]{8})?\b/ID/g; s/127\.0\.0\.1:[0-9]+/ADDRESS/g; s/\b[0-9]{4}-[0-9]{2}-[0-9]{2}\b/DATE/g
    s|/tmp/doc\.\w+|DIR|g; s/\b(amd|arm)64\b/ARCH/g; s/\b[mh][0-9](-at-[0-9.]*[0-9])?\b/MEMBER/g'
}

# page_shows_lab_plan PAGE [OMIT...]: plans the page's own spec against the lab, for a page whose only command is `quorate plan`.
page_shows_lab_plan() {
  mkdir "$WORK/page-spec"
  page_blocks "$1" hcl | sed "s|^  connection \"ssh\" {\$|&\n    config_file = \"$LAB_DIR/ssh_config\"|" >"$WORK/page-spec/cluster.hcl"
  run_expect 0 "${IN_NET[@]}" env -C "$WORK/page-spec" "$QUORATE" plan
  page_shows "$1" "quorate plan" "${@:2}" "$HOW_TO_APPLY"
  assert_all_shown "$1"
}
