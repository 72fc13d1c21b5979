#!/usr/bin/env bash
# Imports clusters that quorate did not install, on lab hosts. The generated spec must plan no changes, whether it is
# imported from one host or all, with a shared or per-host unit name, with or without TLS, and as root or through sudo.
# Nothing on the hosts changes.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"

# imported NAME VERSION [IMPORT OPTION...] -- [OPTION...]: the OPTIONs go to install-etcd.
imported() {
  local name=$1 version=$2 options=() host
  shift 2
  while [[ $1 != -- ]]; do options+=("$1") && shift; done
  shift
  log "$name: $version, $*"
  lab_etcd "$version" "$@"
  mkdir "$WORK/$name"
  each_lab_host units before
  run_expect 0 "${IN_NET[@]}" "$QUORATE" "-chdir=$WORK/$name" import "-ssh-config=$LAB_DIR/ssh_config" "-name=$name" "${options[@]}"
  assert_contains "$OUT" "cluster $name, 3 members at $version: h1, h2 and h3."
  assert_contains "$OUT" "reports no changes."
  cat "$WORK/$name/cluster.hcl"
  run_expect 0 "${IN_NET[@]}" "$QUORATE" "-chdir=$WORK/$name" plan -detailed-exitcode
  assert_contains "$OUT" "No changes."
  run_expect 0 "${IN_NET[@]}" "$QUORATE" "-chdir=$WORK/$name" status -verbose
  for host in h1 h2 h3; do assert_contains "$OUT" "$(unit_of "$host"), active (running), enabled"; done
  run_expect 0 "${IN_NET[@]}" "$QUORATE" "-chdir=$WORK/$name" drift -json
  assert_no_output "checks that did not pass" json "$WORK/OUT" '[.drift.checks[] | select(.outcome != "holds") | .check] - ["data-equal", "leader-stable", "restore-possible"] | join(" ")'
  each_lab_host units after
  each_lab_host same_units
  drifts "$name"
  started_again "$name"
  [[ $name != tls_sudo ]] || without_sudo "$name"
  [[ $name != one_host ]] || imported_without_root
  [[ $name != own_units ]] || upgraded "$name"
  "$TESTS/lab/remove-etcd"
}

unit_of() { echo "${UNIT//HOST/$1}"; }

# Lists units, binaries and the files next to them, but not the data, which grows.
units() { on_host "$2" "find /etc/systemd /usr/local /opt /srv -xdev -path $(printf %q "$DATA") -prune -o -printf '%p %y %m %u:%g %s %T@\n' | sort" >"$WORK/$2.$1"; }
same_units() { diff "$WORK/$1.before" "$WORK/$1.after" || fail "$1 was modified"; }

# One unit is disabled, and another is changed without a reload.
drifts() {
  on_host h2 systemctl disable "$(unit_of h2)" >/dev/null 2>&1
  on_host h3 "f=\$(systemctl show -P FragmentPath $(unit_of h3)) && echo '# changed' >>\"\$f\""
  run_expect 2 "${IN_NET[@]}" "$QUORATE" "-chdir=$WORK/$1" drift -json
  assert_eq "$(json "$WORK/OUT" '[.drift.findings[] | .check + "=" + .member] | sort | join(" ")')" \
    "unit-enabled=h2 unit-reloaded=h3 unit-unchanged=h3" "findings"
}

# If all members were stopped, apply starts them unchanged, even in an adopted cluster.
started_again() {
  local host
  on_host h3 systemctl daemon-reload
  for host in h1 h2 h3; do on_host "$host" systemctl stop "$(unit_of "$host")"; done
  run_expect 2 "${IN_NET[@]}" "$QUORATE" "-chdir=$WORK/$1" status
  assert_contains "$OUT" "it was asked to stop"
  run_expect 0 "${IN_NET[@]}" "$QUORATE" "-chdir=$WORK/$1" apply -auto-approve
  run_expect 0 "${IN_NET[@]}" "$QUORATE" "-chdir=$WORK/$1" status
}

# Without sudo, drift must not report files in an unreadable directory as missing, or guess at an unreadable
# environment.
without_sudo() {
  local spec=$WORK/$1/cluster.hcl
  on_host h1 "chmod 700 $(dirname "$BINARY")"
  sed '/become *= "sudo"/d' "$spec" >"$WORK/spec" && cp "$WORK/spec" "$spec"
  run_expect 2 "${IN_NET[@]}" "$QUORATE" "-chdir=$WORK/$1" drift -json
  assert_eq "$(json "$WORK/OUT" '[.drift.findings[].check] | map(select(. == "binary-on-disk")) | length')" 0 "binaries reported as missing"
  assert_contains "$(json "$WORK/OUT" '.drift.checks[] | select(.check == "binary-on-disk" and .member == "h1") | tostring')" "is not allowed to read the directory of"
  on_host h1 "chmod 755 $(dirname "$BINARY")"
  # Connecting to etcd needs the key, which only its owner can read.
  run_expect 1 "${IN_NET[@]}" "$QUORATE" import "-ssh-config=$LAB_DIR/ssh_config" -user=deploy -out=- 10.77.0.11
  assert_contains "$ERR" "import again with -sudo"
}

# A non-root account cannot write to /usr/local/lib, but that does not make it read-only.
imported_without_root() {
  run_expect 2 "${IN_NET[@]}" "$QUORATE" import "-ssh-config=$LAB_DIR/ssh_config" -user=deploy -out=- 10.77.0.11
  assert_contains "$OUT" "This account is not root"
  assert_not_contains "$OUT" store_dir
}

# Each member is stopped, changed and started under its own unit, and its host is locked by that unit name. Holding one
# of these locks blocks other runs from the whole cluster.
upgraded() {
  local host lock word
  # The first import named one host. Naming all of them gives the same units.
  run_expect 0 "${IN_NET[@]}" "$QUORATE" import "-ssh-config=$LAB_DIR/ssh_config" -out=- 10.77.0.11 10.77.0.12 10.77.0.13
  for host in h1 h2 h3; do assert_contains "$OUT" "unit = \"$(unit_of "$host")\""; done
  lock=/run/quorate/$(unit_of h2).lock
  sed -i 's/^\( *version *= *\)"[^"]*"/\1"3.5.37"/' "$WORK/$1/cluster.hcl"
  on_host h2 "systemd-run --quiet --unit=holder flock $lock sleep 600"
  wait_for 10 "$lock is held" on_host h2 "! flock -n $lock true"
  run_expect 1 "${IN_NET[@]}" "$QUORATE" "-chdir=$WORK/$1" apply -auto-approve
  assert_contains "$ERR" "$lock"
  on_host h2 systemctl stop holder
  run_expect 0 "${IN_NET[@]}" "$QUORATE" "-chdir=$WORK/$1" apply -auto-approve
  # The upgrade has not accepted the manual changes.
  run_expect 2 "${IN_NET[@]}" "$QUORATE" "-chdir=$WORK/$1" plan -detailed-exitcode
  for word in "Nothing to apply" unit-enabled unit-unchanged; do assert_contains "$OUT" "$word"; done
  for host in h1 h2 h3; do
    assert_eq "$(on_host "$host" "systemctl is-active $(unit_of "$host")")" active "$(unit_of "$host")"
  done
}

"$TESTS/fixtures/release-dir" "$RELEASES" 3.4.23 3.5.37
start_lab 3 --tls
imported own_units 3.4.23 "-release=file://$RELEASES/etcd-v\${version}-linux-\${arch}.tar.gz" 10.77.0.11 -- --unit etcd@HOST.service
imported one_host 3.2.32 10.77.0.11 -- --config flags
imported tls_sudo 3.5.37 -user=deploy -sudo h1=10.77.0.11 10.77.0.12 10.77.0.13 -- --config env --tls --user etcd --unit etcd-main.service --binary /opt/etcd/bin/etcd
imported file_tls 3.5.37 -user=root 10.77.0.11 -- --config file --tls --user etcd --data "/srv/etcd data"
