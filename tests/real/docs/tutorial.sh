#!/usr/bin/env bash
# Follows docs/tutorial/first-cluster.md as a user would, with its spec and its commands in order. Releases come from a
# local directory, and the ports are replaced by free ones.
# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../lib.sh"

tutorial=$REPO/docs/tutorial/first-cluster.md
mkdir "$WORK/first" "$WORK/releases" "$WORK/bin"
"$TESTS/fixtures/release-dir" "$WORK/releases" 3.4.23 3.5.33

# blocks LANGUAGE: prints the content of the code blocks in that language.
blocks() { awk -v fence="\`\`\`$1" '$0 == fence { inside = 1; next } $0 == "```" { inside = 0 } inside' "$tutorial"; }

# The wrapper answers the approval prompt with -auto-approve. Everything else runs verbatim.
cat >"$WORK/bin/quorate" <<WRAPPER
#!/usr/bin/env bash
if [[ \$* == apply ]]; then exec "$QUORATE" apply -auto-approve; fi
exec "$QUORATE" "\$@"
WRAPPER
chmod +x "$WORK/bin/quorate"

mapfile -t ports < <("$TESTS/tools/free-ports" 6)
blocks hcl >"$WORK/first/cluster.hcl"
number=0
for port in 23791 23792 23793 23801 23802 23803; do
  grep -q ":$port\"" "$WORK/first/cluster.hcl" || fail "the tutorial does not use port $port"
  sed -i "s/:$port\"/:${ports[number]}\"/" "$WORK/first/cluster.hcl"
  number=$((number + 1))
done
sed -i "s|^  connection \"local\" {}|&\n\n  release {\n    url        = \"file://$WORK/releases/etcd-v\${version}-\${os}-\${arch}.tar.gz\"\n    sha256sums = \"file://$WORK/releases/SHA256SUMS\"\n  }|" \
  "$WORK/first/cluster.hcl"

kill_members() {
  local member pid
  for member in "$WORK"/first/members/m*/; do
    pid=$(head -n 1 "$member/pid" 2>/dev/null) || continue
    if [[ $(readlink "/proc/$pid/exe") == "$WORK"/first/* ]]; then
      kill -9 "$pid"
      # Wait for the supervisor to write the exit status before the directory is removed.
      wait_for 5 "the exit status of $member" test -s "$member/exit"
    fi
  done
}
on_exit kill_members

blocks sh | sed "s/127.0.0.1:23791/127.0.0.1:${ports[0]}/" >"$WORK/typed"
[[ $(grep -c '^quorate' "$WORK/typed") -gt 15 ]] || fail "too few commands were found in the tutorial"
cd "$WORK/first"
PATH=$WORK/bin:$PATH run_expect 0 bash -eu "$WORK/typed"
output=$(tr -s ' \n' ' ' <<<"$OUT $ERR")
for text in "is created at 3.4.23" "No changes." "point of no return" "is at 3.5.33" "drift exited with 2" "member-running" \
  "Done in" "report.html"; do
  assert_contains "$output" "$text"
done
