#!/usr/bin/env bash
# The lint of the scripts for hosts finds each way around the helpers, and an exemption covers no more than it should.
# suite: default
. "$(dirname "$0")/../../../prelude.sh"

lint() { run_expect "$1" "$TESTS/tools/check-scripts" "$WORK/new.sh"; }

while IFS='|' read -r advice code; do
  printf '%s\n' "$code" >"$WORK/new.sh"
  lint 1
  assert_contains "$OUT" "new.sh:1: use $advice"
done <<'CASES'
a function of files.sh|rm -rf -- "$data"
a function of files.sh|output=$(mv -f -- "$part" "$path" 2>&1)
a function of files.sh|must "giving $data away" chown -R etcd "$data"
a function of files.sh|if [ -d "$data" ]; then cp -a "$data" "$copy"; fi
a function of files.sh|find "$data" -exec rm -f {} +
stage_file|printf '%s\n' "$text" >"$marker.part"
stage_file|echo more >>$list
from_file|read -r text <"$marker"
from_file|text=$(head -c 100 "$marker")
open_program|"$binary" --version
must_resolve|real=$(readlink -f -- "$data")
CASES

cat >"$WORK/new.sh" <<'SCRIPT'
# check-scripts: the directory is private
unpack() { # DIR
    tar -C "$1" -xf -
}
write_file "$marker" 600 print_line "$text" 2>/dev/null
# check-scripts: it is pinned
chmod 600 "$pinned"
SCRIPT
lint 0
echo 'rmdir /var/lib/etcd' >>"$WORK/new.sh"
lint 1
assert_eq "$OUT" "$WORK/new.sh:8: use a function of files.sh: rmdir /var/lib/etcd"
