#!/usr/bin/env bash
# Large input is read, or refused at a limit of docs/reference/limits.md, under a cap on memory and with a short error.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"

SPEC=$WORK/spec
mkdir "$SPEC"
cd "$SPEC"

# capped MEGABYTES ARG...: runs quorate with that much writable memory, which includes the stacks of its threads.
capped() (
  ulimit -d $(($1 * 1024))
  exec "$QUORATE" "${@:2}"
)
# assert_refused MEGABYTES MESSAGE ARG...: the command fails with this message, which fits a screen.
assert_refused() {
  run_expect 1 capped "$1" "${@:3}"
  assert_contains "$ERR" "$2"
  assert_at_most "$(cat "$WORK/OUT" "$WORK/ERR" | wc -c)" 4000 "bytes of output"
}
# assert_many_errors MEGABYTES MESSAGE: the spec has more errors than are shown.
assert_many_errors() {
  run_expect 1 capped "$1" validate
  assert_contains "$ERR" "$2"
  assert_at_most "$(wc -c <"$WORK/ERR")" 100000 "bytes of output"
}
# numbered COUNT FORMAT: prints a line for each number, in place of the %d.
numbered() { awk -v count="$1" -v format="$2\n" 'BEGIN { for (n = 1; n <= count; n++) printf format, n }'; }
# repeated COUNT TEXT
repeated() { python3 -c 'import sys; sys.stdout.write(sys.argv[2] * int(sys.argv[1]))' "$1" "$2"; }
# Writes a spec with standard input in its cluster block.
cluster_with() {
  printf 'cluster "test" {\n  version = "3.5.33"\n  member "m" { address = "127.0.0.1" }\n%s\n}\n' "$(cat)" >main.hcl
}
# Writes a spec with standard input after its cluster block.
spec_with() {
  cluster_with </dev/null
  cat >>main.hcl
}
# with_value EXPRESSION
with_value() { printf 'output "x" {\n  value = %s\n}\n' "$1" | spec_with; }

log "functions count their values before they make them"
repeated 15000000 a >data
with_value 'split("", file("data"))'
assert_refused 300 "more than 2000000 values" validate
with_value 'split("a", file("data"))'
assert_refused 300 "more than 2000000 values" validate
with_value 'setproduct([file("data")], range(1000))'
assert_refused 300 "larger than 256 MB" validate
echo "[$(repeated 3000000 1,)1]" >data
with_value 'jsondecode(file("data"))'
assert_refused 200 "more than 2000000 values" validate
echo "[$(repeated 600000 '{"a":1},')1]" >data
assert_refused 200 "more than 500000 maps" validate

log "nested YAML merges are read once"
echo "$(repeated 30 '{<<: ['){a: 1}$(repeated 30 ']}')" >data
with_value 'yamldecode(file("data")).a'
assert_output 1 "the merged value" capped 200 output -raw x

log "JSON that is no plan"
echo "[$(repeated 5000000 1,)1]" >data
assert_refused 150 "not a saved plan" show data
echo "{\"type\":\"quorate-plan\",\"format\":1,\"plan\":{\"x\":$(cat data)}}" >other
assert_refused 150 "the plan is corrupt" show other
echo "{\"type\":\"$(repeated 100000 a)\"}" >other
assert_refused 150 "its type is […]" show other
run_expect 1 capped 150 show -json other
assert_at_most "${#OUT}" 4000 "characters of JSON"

log "errors do not repeat a long value"
long=$(repeated 100000 a)
with_value "{ $long = 1 }[\"b\"]"
assert_refused 200 'The map has no key "b"' validate
with_value "1[0 /* $long */]"
assert_refused 200 "Invalid index" validate
numbered 1000 'output "name%d" { value = 1 }' | spec_with
assert_refused 200 "and 988 more" output unknown

log "an unknown backup ID lists the newest ones"
tar -xzf "$TESTS/compat/82c32f8b/state.tar.gz"
python3 - .quorate/backups <<'PYTHON'
import hashlib, pathlib, sys
root = pathlib.Path(sys.argv[1])
source = min(root.glob("2*"))
for n in range(300):
    copy = root / f"{source.name[:-4]}{n:04}"
    copy.mkdir()
    manifest = (source / "manifest.json").read_text().replace(source.name, copy.name)
    (copy / "manifest.json").write_text(manifest)
    (copy / "manifest.json.sha256").write_text(hashlib.sha256(manifest.encode()).hexdigest() + "  manifest.json\n")
    for part in source.iterdir():
        if not (copy / part.name).exists():
            (copy / part.name).hardlink_to(part)
PYTHON
cluster_with </dev/null
assert_refused 200 "and 292 more" backup export -out=exported.db unknown
assert_contains "$ERR" "available: 20270105T023917Z-3d8dd9d7,"
rm -r .quorate

log "limits of a spec"
with_value "{ $(numbered 100000 'key%d = 1') }"
assert_refused 200 "at most 10000 keys" validate
echo "settings = { $(numbered 501 'unknown-%d = 1') }" | cluster_with
assert_refused 200 "settings has 501 entries, but the limit is 500" validate
numbered 100 'member "m%d" { address = "host" }' | awk '{ sub(/host/, "host" NR) } 1' | cluster_with
assert_refused 200 "has 101 members, but the limit is 100" validate

log "fmt"
{ echo "$long = 1" && numbered 5000 'a%d = 1'; } >wide.hcl
assert_refused 200 "more than 16 MB of spaces" fmt -check wide.hcl
rm wide.hcl

log "an Ansible inventory"
echo "host[1:100000] key=$long" >hosts.ini
assert_refused 200 "with its ranges expanded" import -inventory=hosts.ini -group=all -dry-run
echo "${long}[1:100000]" >hosts.ini
assert_refused 200 "at most 512 bytes" import -inventory=hosts.ini -group=all -dry-run

log "100,000 declarations"
numbered 100000 'variable "v%d" { default = 1 }' | spec_with
run_expect 0 capped 500 validate
assert_contains "$OUT" "The spec is valid."
numbered 100000 'variable "same" { default = %d }' | spec_with
assert_many_errors 600 "99899 more not shown"
numbered 100000 'unknown_%d = 1' | cluster_with
assert_many_errors 400 "99900 more not shown"
numbered 100000 'unknown_%d {}' | cluster_with
assert_many_errors 400 "99900 more not shown"

log "a map at the limit, whose conditionals are no keys"
with_value "length({ $(numbered 10000 'key%d = true ? 1 : 2') })"
assert_output 10000 "the length of the map" capped 300 output -raw x

log "a diff of 100,000 lines"
numbered 100000 'a%d=1' >many.hcl
run_expect 3 capped 500 fmt -check -diff many.hcl
assert_eq "$(grep -c '^-a' "$WORK/OUT") $(grep -c '^+a' "$WORK/OUT")" "100000 100000" "removed and added lines"
rm many.hcl

log "large data files"
with_value 'length(yamldecode(file("data")))'
numbered 500000 '- host-%d.etcd.example.org' >data
assert_output 500000 "the length of the list" capped 400 output -raw x
repeated 3500000 $'- a\n' >data
assert_refused 600 "more than 2000000 values" validate
with_value 'csvdecode(file("data"))'
assert_refused 300 "more than 500000 maps" validate
with_value 'regexall("()()()()()()().", file("data"))'
assert_refused 400 "more than 2000000 values" validate
repeated 1000000 a >data
with_value "[for all in [split(\"\", file(\"data\"))] : concat($(repeated 20 'all, '))]"
assert_refused 400 "Evaluation limit exceeded" validate
echo "[$(repeated 30000000 1,)1]" >data
assert_refused 250 "not a saved plan" show data
