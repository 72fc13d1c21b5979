#!/usr/bin/env bash
# Tests the HTML report of real runs. It is written after an upgrade and after a failed run, as one complete, private
# file. A browser opens it from disk without errors, and it fits the width of a phone.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

newest_run() { find "$SPEC/.quorate/runs" -mindepth 1 -maxdepth 1 -type d -printf '%f\n' | sort | tail -n 1; }

# report_contains FILE WORD...
report_contains() {
  local html word
  html=$(cat "$1")
  shift
  for word in "$@"; do [[ $html == *"$word"* ]] || fail "the report does not contain '$word'"; done
}

# With a release that fails to start, the report shows where the run failed and what to do.
a_failed_run_has_its_report() {
  run_expect 1 quorate apply -auto-approve -var release=3.2.32 -var "releases=$WORK/exits" -var ready_timeout=4s
  FAILED=$SPEC/.quorate/runs/$(newest_run)/report.html
  assert_file "$FAILED"
  report_contains "$FAILED" "Failed after" "restore -var release=3.1.20 " "What to do next" "runs its old binary again" "this disk does not please me"
}

an_upgrade_has_its_report() {
  local run
  apply 3.2.32
  run=$(newest_run)
  REPORT=$SPEC/.quorate/runs/$run/report.html
  assert_file "$REPORT"
  assert_eq "$(stat -c %a "$REPORT")" 600 "the report's file mode"
  assert_contains "$APPLIED" "report.html"
  report_contains "$REPORT" "cluster test is at 3.2.32" "restore -var release=3.2.32 $run" "Point of no return" \
    "rollback -var release=3.2.32<" "</html>"
  assert_no_match "lines that load external resources" -E '<script|<link|<img| src=| href=' "$REPORT"
  # Regenerating it from the stored run gives the same file.
  run_expect 0 quorate report -var release=3.2.32 -out "$WORK/again.html"
  cmp "$REPORT" "$WORK/again.html" || fail "the regenerated report differs"
  # Also without the variables that the run was given.
  run_expect 0 quorate report -var soak=7s -out "$WORK/again.html"
  cmp "$REPORT" "$WORK/again.html" || fail "the report differs without the run's variables"
  quorate report -out=- >"$WORK/again.html" || fail "could not write the report to standard output"
  cmp "$REPORT" "$WORK/again.html" || fail "the report on standard output differs"
}

# A report replaces only a file, never a directory.
a_report_replaces_only_a_file() {
  local run
  run=$SPEC/.quorate/runs/$(newest_run)
  rm "$run/report.html"
  mkdir -p "$run/report.html/in-the-way"
  run_expect 1 quorate report -var release=3.2.32
  assert_contains "$ERR" "report.html"
  rm -r "$run/report.html"
  run_expect 0 quorate report -var release=3.2.32
}

# chrome WIDTH OPTION... FILE: runs headless with a temporary profile.
chrome() {
  local width=$1
  shift
  timeout 60 chromium --headless --no-sandbox --disable-gpu --disable-dev-shm-usage --hide-scrollbars \
    --user-data-dir="$WORK/chrome" --enable-logging=stderr --v=0 --window-size="$width,1200" "$@"
}

# a_browser_opens FILE: checks for console errors, and for overflow at the width of a phone.
a_browser_opens() {
  local file=$1 probe=$WORK/probe.html dom
  dom=$(chrome 1280 --dump-dom "file://$file" 2>"$WORK/console") || fail "chromium: $(tail -n 5 "$WORK/console")"
  assert_contains "$dom" "</html>"
  assert_no_match "the browser console has messages" -E 'CONSOLE' "$WORK/console"
  # The page forbids scripts, so measure it from outside in a 390 px frame.
  cat >"$probe" <<HTML
<!DOCTYPE html><body style="margin:0"><iframe id="f" src="file://$file" style="width:390px;height:900px;border:0"></iframe>
<script>
addEventListener('load', () => {
  const page = document.getElementById('f').contentDocument;
  page.querySelectorAll('details').forEach(one => one.open = true);
  const root = page.documentElement;
  const wide = [...page.querySelectorAll('body *')].filter(one => one.getBoundingClientRect().right > 391);
  document.title = 'done';
  document.body.dataset.measured = root.clientWidth + ' ' + root.scrollWidth + ' ' + wide.length;
});
</script></body>
HTML
  dom=$(chrome 1280 --allow-file-access-from-files --virtual-time-budget=5000 --dump-dom "file://$probe" 2>/dev/null)
  assert_contains "$dom" 'data-measured="390 390 0"'
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.1.20 3.2.32
bad_release "$WORK/exits" EVERYWHERE=0 HANGS=0
use_process_spec report
apply 3.1.20
put_data_v3
a_failed_run_has_its_report
an_upgrade_has_its_report
a_report_replaces_only_a_file
a_browser_opens "$REPORT"
a_browser_opens "$FAILED"
