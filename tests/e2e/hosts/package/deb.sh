#!/usr/bin/env bash
# The release artifacts match their checksums, and the .deb installs on a clean host. It upgrades a cluster from there, and its
# units run. The argument names the build that is packaged.
# suite: nightly debug
# suite: nightly static
. "$(dirname "$0")/../../../prelude.sh"
use_support package

dist=$WORK/dist home=/var/lib/quorate
build=(--binary "$QUORATE")
[[ $1 != static ]] || build=()
run_expect 0 "$REPO/.ci/package" --out "$dist" "${build[@]}" tarball deb
[[ $1 != static ]] || assert_contains "$OUT" "The binary is static."
assert_eq "$(cd "$dist" && sha256sum -c SHA256SUMS | grep -c ': OK$')" 2 "verified artifacts"
mkdir "$WORK/prefix"
tar -C "$WORK/prefix" --strip-components=1 -xzf "$dist"/*.tar.gz
assert_eq "$("$WORK/prefix/bin/quorate" -version)" "$("$QUORATE" -version)" "the tarball's version"
assert_file "$WORK/prefix/share/man/man1/quorate-apply.1.gz"

start_lab 4

log "install on h4"
on_host h4 'cat >/root/quorate.deb && dpkg -i /root/quorate.deb' <"$(echo "$dist"/*.deb)"
on_host h4 'cd /usr/share && ls man/man1/quorate-plan.1.gz zsh/vendor-completions/_quorate fish/vendor_completions.d/quorate.fish'
assert_contains "$(on_host h4 "bash -c '. /usr/share/bash-completion/completions/quorate && complete -p quorate'")" quorate
assert_eq "$(on_host h4 quorate -version)" "$("$QUORATE" -version)" "the installed version"

log "upgrade from h4"
lab_etcd 3.1.20 --hosts "h1 h2 h3"
upgrade_as_service_account 3.2.32

log "the drift timer"
on_host h4 'systemctl enable --now quorate-drift@prod.timer && systemctl start quorate-drift@prod.service'
assert_contains "$(on_host h4 cat $home/metrics/prod.prom)" 'cluster="adopted"'

log "the backup service"
count_backups() { on_host h4 "ls $home/prod/.quorate/backups | wc -l"; }
has_more_backups() { (($(count_backups) > $1)); }
backups=$(count_backups)
on_host h4 'echo QUORATE_BACKUP_OPTIONS=-every=2s >/etc/default/quorate-prod && systemctl enable --now quorate-backup@prod.service'
wait_for 120 "the service takes a backup" has_more_backups "$backups"

log "the maintenance service"
on_host h4 "sed -i '\$i maintenance { replace_damaged = true }' $home/prod/cluster.hcl && systemctl enable --now quorate-maintain@prod"
wait_for 120 "the service checks the cluster" on_host h4 "journalctl -u quorate-maintain@prod | grep 'nothing is due[.]'"

log "removal keeps the state"
on_host h4 "dpkg -r quorate && test ! -e /usr/bin/quorate && test -d $home/prod/.quorate"
assert_eq "$(on_host h4 'systemctl is-active quorate-drift@prod.timer || true')" inactive "the timer"
assert_eq "$(on_host h4 'systemctl is-active quorate-backup@prod.service || true')" inactive "the backup service"
assert_eq "$(on_host h4 'systemctl is-active quorate-maintain@prod.service || true')" inactive "the maintenance service"
