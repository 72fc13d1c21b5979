# shellcheck shell=bash
# The dimensions of the fault matrix, and its table of cases. Source it after tests/lib.sh.

TABLE=${QUORATE_MATRIX_TABLE:-$TESTS/matrix/cases}

# One entry for each column of the table but the last. `kill` stands for every kill point.
# shellcheck disable=SC2034 # for the coverage check
DIMENSIONS=(
  'flags env file file-vars systemd-219 non-root mount static-pod container-unit compose bare external statefulset'
  'data-gone db-truncated wal-corrupt disk-full host-gone unstarted-voter leftover-learner
   data-gone-majority db-truncated-majority wal-corrupt-majority disk-full-majority host-gone-majority
   unstarted-voter-majority'
  '3.4.23 3.5.37 3.6.18 3.7.5'
  'tls no-tls'
  'auth no-auth'
  'writer idle'
  'kill no-kill'
)
# shellcheck disable=SC2034 # for the coverage check
IMPOSSIBLE_PAIRS=('static-pod no-tls' 'external kill')

# Prints the rows, each preceded by its name, which is LAYOUT/FAULT/MINOR.
table_rows() { awk '!/^(#|$)/ { minor = $3; sub(/\.[^.]*$/, "", minor); print $1 "/" $2 "/" minor, $0 }' "$TABLE"; }

# read_case NAME: sets one variable for each column.
# shellcheck disable=SC2034 # for the caller
read_case() {
  read -r CASE LAYOUT FAULT VERSION TLS AUTH LOAD KILL EXPECT < <(table_rows | awk -v name="$1" '$1 == name') ||
    fail "no case $1 in $TABLE"
}

# runtime_of LAYOUT: prints what runs the members. Layouts with the same runtime share a lab.
runtime_of() {
  case $1 in
    static-pod) echo pods ;;
    statefulset) echo statefulset ;;
    container-unit | compose | bare) echo containers ;;
    *) echo systemd ;;
  esac
}
