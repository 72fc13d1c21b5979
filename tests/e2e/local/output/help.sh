#!/usr/bin/env bash
# Tests completions in real shells on a terminal, including stored run and backup ids, and manual pages with man and
# mandoc.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

PATH=$(dirname "$QUORATE"):$PATH
# The commands below run the binary on PATH, as the shells do.
unset -f quorate
mkdir "$WORK/place" "$WORK/zsh"
cd "$WORK/place"
mkdir prod
touch prod.plan
# Stored ids, in this directory and in prod.
RUN=20260101T000000Z-000aaaaa BACKUP=20260102T000000Z-000bbbbb THERE=20270203T000000Z-000ccccc
mkdir -p ".quorate/runs/$RUN" ".quorate/backups/$BACKUP" "prod/kept/runs/$THERE"
touch ".quorate/backups/$BACKUP/manifest.json"
cat >prod/prod.hcl <<'SPEC'
quorate {
  state "local" {
    path = "./kept"
  }
}
cluster "main" {
  version = "3.5.37"
  runtime "process" {
    dir = "/srv/etcd"
  }
  connection "local" {}
  member "m1" {
    address = "127.0.0.1"
  }
}
SPEC
# Names that would run a command if a shell expanded them.
mkdir ".quorate/runs/2\$(touch hurt)" ".quorate/runs/2\`touch hurt\`" ".quorate/backups/2\$(touch hurt)"
touch ".quorate/backups/2\$(touch hurt)/manifest.json"

# tab SHELL LINE EXPECTED: checks that pressing Tab after LINE shows EXPECTED.
tab() {
  local shell=$1 line=$2
  log "$shell: $line"
  case $shell in
    bash) AWAITED=$3 "$TESTS/tools/press-tab" "$line" bash --noprofile --rcfile "$WORK/bashrc" -i ;;
    zsh) AWAITED=$3 ZDOTDIR=$WORK/zsh "$TESTS/tools/press-tab" "$line" zsh -i ;;
  esac >"$WORK/seen" || fail "$shell: after \"$line\" and a Tab, \"$3\" was not seen: $(cat -v "$WORK/seen")"
}

# same_lines SHELL: the cases for every shell that is tested interactively.
same_lines() {
  tab "$1" 'quorate statu' 'status '
  tab "$1" 'quorate plan -detai' '-detailed-exitcode '
  tab "$1" 'quorate -chdir=prod -no-color backup pru' 'prune '
  tab "$1" 'quorate show prod.p' 'prod.plan '
  tab "$1" 'quorate plan -var-file=prod.p' 'prod.plan '
  tab "$1" 'quorate plan -out prod.p' 'prod.plan '
  tab "$1" 'quorate completion zs' 'zsh '
  tab "$1" 'quorate help unl' 'unlock '
  tab "$1" 'quorate explain saved-plan-h' 'saved-plan-holds '
  tab "$1" 'quorate runs show 2' "$RUN "
  tab "$1" 'quorate report -out=x.html 2' "$RUN "
  tab "$1" 'quorate backup verify 2' "$BACKUP "
  tab "$1" 'quorate backup verify al' 'all '
  tab "$1" 'quorate restore -auto-approve 2' "$BACKUP "
  tab "$1" 'quorate restore pr' 'prod/'
  tab "$1" 'quorate -chdir=prod runs show 2' "$THERE "
  tab "$1" "quorate -no-color -chdir 'prod' report 2" "$THERE "
  tab "$1" 'quorate -chdir=prod plan -cluster=ma' 'main '
  tab "$1" 'quorate -chdir=prod restore -cluster ma' 'main '
}

in_bash() {
  # Candidates contain no spaces, so word splitting is safe (SC2207).
  quorate completion bash | shellcheck -s bash -e SC2207 -
  printf 'source <(quorate completion bash)\nPS1="READY> "\n' >"$WORK/bashrc"
  same_lines bash
  # An option's value is not a command.
  tab bash 'quorate -chdir plan statu' 'status '
  tab bash 'quorate plan --detai' '--detailed-exitcode '
}

in_zsh() {
  mkdir "$WORK/zsh/functions"
  quorate completion zsh >"$WORK/zsh/functions/_quorate"
  cat >"$WORK/zsh/.zshrc" <<RC
fpath=($WORK/zsh/functions \$fpath)
autoload -U compinit
compinit -u -d $WORK/zsh/dump
PROMPT='READY> '
RC
  same_lines zsh
  # Also when the script is sourced.
  printf 'autoload -U compinit\ncompinit -u -D\nsource <(quorate completion zsh)\nPROMPT="READY> "\n' >"$WORK/zsh/.zshrc"
  tab zsh 'quorate plan -detai' '-detailed-exitcode '
}

in_fish() {
  quorate completion fish >"$WORK/quorate.fish"
  local line awaited
  while IFS='|' read -r line awaited; do
    log "fish: $line"
    HOME=$WORK fish --no-config -c "source $WORK/quorate.fish; complete -C '$line'" >"$WORK/seen" </dev/null
    cut -f1 "$WORK/seen" | grep -xF -- "$awaited" >/dev/null || fail "fish: \"$line\": $(cat "$WORK/seen")"
  done <<LINES
quorate statu|status
quorate plan -detai|-detailed-exitcode
quorate -chdir=prod -no-color backup pru|prune
quorate show prod.p|prod.plan
quorate plan -out prod.p|prod.plan
quorate completion zs|zsh
quorate help unl|unlock
quorate explain saved-plan-h|saved-plan-holds
quorate -chdir plan statu|status
quorate runs show 2|$RUN
quorate report -out=x.html 2|$RUN
quorate backup verify 2|$BACKUP
quorate backup verify al|all
quorate restore -auto-approve 2|$BACKUP
quorate restore pr|prod/
quorate -chdir=prod runs show 2|$THERE
quorate -no-color -chdir "prod" report 2|$THERE
quorate -chdir=prod plan -cluster=ma|-cluster=main
quorate -chdir=prod restore -cluster ma|main
LINES
}

# The hidden command that the shells call. On any error it prints, creates and runs nothing, and it is not listed in the
# help.
candidates() {
  assert_eq "$(quorate __candidates runs show)" "$RUN" "candidates"
  local line seen
  for line in '' 'nonsense' '-chdir=nowhere runs show' '-chdir=prod.plan restore' 'explain -modules=nowhere' 'runs show -var x'; do
    # shellcheck disable=SC2086 # several words
    seen=$(quorate __candidates $line 2>&1) || fail "__candidates $line: exited with $?"
    assert_empty "$seen" "output for \"$line\""
  done
  assert_no_output "names that were executed" find . -name hurt
  assert_eq "$(find prod -mindepth 1 | sort | tr '\n' ' ')" "prod/kept prod/kept/runs prod/kept/runs/$THERE prod/prod.hcl " "contents of prod"
  assert_not_printed candidates quorate help
  assert_not_printed candidates quorate man
}

manual_pages() {
  run_expect 0 quorate man -out=man
  assert_eq "$(wc -l <"$WORK/OUT")" "$(find man -name '*.1' | wc -l)" "pages"
  assert_eq "$(quorate man backup list)" "$(cat man/quorate-backup-list.1)" "a single page"
  local page warnings
  for page in man/*.1; do
    warnings=$(LC_ALL=C.UTF-8 MANROFFSEQ='' MANWIDTH=80 man --warnings -E UTF-8 -l -Tutf8 -Z "$page" 2>&1 >/dev/null)
    [[ -z $warnings ]] || fail "$page: $warnings"
    mandoc -T lint -W error "$page" >"$WORK/lint" || fail "$page: $(cat "$WORK/lint")"
  done
}

in_bash
in_zsh
in_fish
candidates
manual_pages
