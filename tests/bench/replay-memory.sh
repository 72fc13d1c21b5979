#!/usr/bin/env bash
# Measures the peak memory of a replay of the change log on a base with many keys.
#
#   tests/bench/replay-memory.sh [KEYS]      default: 10000000
#
# The values have 100 bytes, and the log has 10,000 revisions. The command replays them, and exports the resulting snapshot.
QUORATE_PROFILE=${QUORATE_PROFILE:-release}
. "$(dirname "$0")/../prelude.sh"
use_support members recover follow s3
. "$TESTS/bench/lib.sh"
[[ -x /usr/bin/time ]] || fail "needs GNU time"

keys=${1:-10000000}
"$TESTS/fixtures/release-dir" "$RELEASES" 3.5.37
one_member memory 3.5.37 'verify = "hash"' 'settings = { unsafe-no-fsync = "true", quota-backend-bytes = "8589934592" }'
"$LOAD" fill "$(endpoint m1)" --prefix=/registry/small/ "--keys=$keys" --value-size=100 --workers=2 >/dev/null
start_service recorder -follow
until has_ranges 'length == 1'; do
  kill -0 "$SERVICE"
  sleep 2
done
"$LOAD" fill "$(endpoint m1)" --prefix=/registry/small/ --keys=10000 --batch=1 --workers=64 >/dev/null
last=$(revision)
log_reaches "$last"
stop_service
/usr/bin/time -f "replay on $keys keys: %e s, %M KB" \
  "$QUORATE" -chdir="$SPEC" backup export "-out=$WORK/replayed.db" "$(ranges '.[0].bases[0]')-r$last"
"$("$TESTS/fixtures/get" 3.5.37)/etcdutl" snapshot status "$WORK/replayed.db"
