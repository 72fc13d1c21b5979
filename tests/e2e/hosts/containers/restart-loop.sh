#!/usr/bin/env bash
# A container whose etcd crashes at every start stays down after Quorate's stop, whenever in the loop that stop arrives.
# `status` names the cause at any moment of the loop, however long the log has grown.
# suite: nightly
. "$(dirname "$0")/../../../prelude.sh"
use_support containers

start_lab 2 --containers
lab_install containers 3.5.37 bare-podman,bare-docker
import_lab loop

# A repair stops a member only once, so this runs the host script itself.
cd "$REPO/src/runtime/scripts"
cat lib-common.sh ../../host/{paths,files,programs}.sh >"$WORK/stop.sh"
grep -e '(container) => ' -e ' STOP_CONTAINER = ' ../scripts.rs | grep -o '[^"]*\.sh' | xargs cat >>"$WORK/stop.sh"
echo 'main "$@" </dev/null' >>"$WORK/stop.sh"

rounds=15
for pair in h1:podman h2:docker; do
  host=${pair%:*} engine=${pair#*:}
  on_host "$host" "$engine stop -t 0 etcd && truncate -s 9000 $DATA/member/snap/db"
  for round in $(seq "$rounds"); do
    on_host "$host" "$engine start etcd" >/dev/null
    assert_contains "$(on_host "$host" "sh -s nonce $engine '' '' etcd - $DATA 60 '' ''" <"$WORK/stop.sh")" "nonce end ok"
    assert_eq "$(on_host "$host" "$engine inspect --format '{{.State.Status}}' etcd")" exited "$engine after stop $round"
  done
done

log "a long log in the journal"
id=$(on_host h1 "podman inspect --format '{{.Id}}' etcd")
on_host h1 'printf "[Journal]\nRateLimitBurst=0\n" >/etc/systemd/journald.conf && systemctl restart systemd-journald'
on_host h1 "perl - $id" <<'PERL'
use Socket;
socket(my $journal, AF_UNIX, SOCK_DGRAM, 0) or die $!;
connect($journal, pack_sockaddr_un("/run/systemd/journal/socket")) or die $!;
send($journal, "MESSAGE=an old line\nPRIORITY=3\nCONTAINER_ID_FULL=$ARGV[0]\n", 0) or die $! for 1 .. 200000;
PERL
on_host h1 'podman start etcd'
on_host h2 'docker start etcd'
for round in 1 2 3; do
  run_expect 2 quorate status -json
  assert_eq "$(json "$WORK/OUT" '[.status.causes[] | .kind, .members[]] | join(" ")')" "database-damaged h1 h2" "the causes in round $round"
done
