#!/usr/bin/env bash
# Follows docs/tutorial/first-cluster.md as a user would, with its spec and its commands in order, and checks the
# output that it shows. Releases come from a local directory, and the ports are replaced by free ones.
# suite: full
. "$(dirname "$0")/../../../prelude.sh"
use_support pages

tutorial=tutorial/first-cluster
make_short_dir
first=$SHORT/first
mkdir "$first" "$WORK/releases" "$WORK/bin"
"$TESTS/fixtures/release-dir" "$WORK/releases" 3.5.37 3.6.18

# The wrapper answers the approval prompt with -auto-approve. Everything else runs verbatim.
cat >"$WORK/bin/quorate" <<WRAPPER
#!/usr/bin/env bash
case "\$*" in apply | destroy) exec "$QUORATE" "\$@" -auto-approve ;; esac
exec "$QUORATE" "\$@"
WRAPPER
chmod +x "$WORK/bin/quorate"

mapfile -t ports < <("$TESTS/tools/free-ports" 6)
page_blocks "$tutorial" hcl >"$first/cluster.hcl"
number=0
for port in 23791 23792 23793 23801 23802 23803; do
  grep -q ":$port\"" "$first/cluster.hcl" || fail "the tutorial does not use port $port"
  sed -i "s/:$port\"/:${ports[number]}\"/" "$first/cluster.hcl"
  number=$((number + 1))
done
sed -i "s|^  connection \"local\" {}|&\n\n  release {\n    url        = \"file://$WORK/releases/etcd-v\${version}-\${os}-\${arch}.tar.gz\"\n    sha256sums = \"file://$WORK/releases/SHA256SUMS\"\n  }|" \
  "$first/cluster.hcl"

kill_members() {
  local member pid
  for member in "$first"/members/m*/; do
    pid=$(head -n 1 "$member/pid" 2>/dev/null) || continue
    if [[ $(readlink "/proc/$pid/exe") == "$first"/* ]]; then
      kill -9 "$pid"
      # Wait for the supervisor to write the exit status before the directory is removed.
      wait_for 5 "the exit status of $member" test -s "$member/exit"
    fi
  done
}
on_exit kill_members

member_has_exited() { [[ ! -e /proc/$(head -n 1 "$first/members/$1/pid")/exe ]]; }

mapfile -t commands < <(page_commands "$tutorial")
assert_eq "${commands[-1]}" "quorate destroy" "the last command"
cd "$first"
for command in "${commands[@]}"; do
  status=0 omit=()
  case $command in
    "quorate apply") [[ ! -d members ]] || omit=("$UNMARKED_STEPS") ;;
    "quorate status") omit=('/^\+-/,$') ;;
    "quorate plan -out="*) omit=("$UNMARKED_STEPS" "${PLAN_FOOTNOTES[@]}" '/^Saved to/,$') ;;
    "quorate apply upgrade.plan") omit=('/^Applying/') ;;
    "quorate drift")
      wait_for 20 "m2 has exited" member_has_exited m2
      status=2 omit=('/^  symptoms/,$')
      ;;
    "quorate destroy") omit=('/^ +[0-9]+  /' '/^Note:/,+1' '/^  kept /,$') ;;
  esac
  PATH=$WORK/bin:$PATH run_expect "$status" bash -c "${command/127.0.0.1:23791/127.0.0.1:${ports[0]}}"
  page_shows "$tutorial" "$command" "${omit[@]}"
done
