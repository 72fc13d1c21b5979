#!/usr/bin/env bash
# The table of the fault matrix covers every possible pair of values, and the scripts here run all of it. Needs no lab.
# suite: default
# shellcheck source=tests/matrix/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../matrix/lib.sh"

possible_pairs() {
  local i j a b
  for i in "${!DIMENSIONS[@]}"; do
    for ((j = i + 1; j < ${#DIMENSIONS[@]}; j++)); do
      for a in ${DIMENSIONS[i]}; do
        for b in ${DIMENSIONS[j]}; do echo "$a $b"; done
      done
    done
  done | grep -vxFf <(printf '%s\n' "${IMPOSSIBLE_PAIRS[@]}") | sort
}
covered_pairs() {
  table_rows | grep -v ' advised$' | sed 's/ kill:[^ ]*/ kill/' |
    awk '{ for (i = 2; i < NF; i++) for (j = i + 1; j < NF; j++) print $i, $j }' | sort -u
}
possible_pairs >"$WORK/possible"
covered_pairs >"$WORK/covered"
assert_no_output "pairs that no case covers" comm -23 "$WORK/possible" "$WORK/covered"
assert_no_output "pairs that are unknown or impossible" comm -13 "$WORK/possible" "$WORK/covered"
unknown=$(table_rows | awk '$NF != "repaired" && $NF != "refused" && $NF != "advised"')
assert_empty "$unknown" "cases with an unknown outcome"
duplicates=$(table_rows | cut -d' ' -f1 | sort | uniq -d)
assert_empty "$duplicates" "names that several cases have"

log "every layout and fault that is written has cases"
functions() { compgen -A function "$1_" | sed "s/^$1_//; s/_/-/g" | sort; }
values() { xargs -n 1 <<<"$1" | sed 's/-majority$//' | sort -u; }
# A StatefulSet has a script of its own.
assert_eq "$(functions layout)" "$(values "${DIMENSIONS[0]/statefulset/}")" layouts
assert_eq "$(functions fault)" "$(values "${DIMENSIONS[1]} $(table_rows | awk '$NF == "advised" { print $3 }')")" faults

log "the nightly parts add up to the table"
parts=$(sed -n 's/^# suite: nightly --part \(.*\) [*]$/\1/p' "$TESTS/e2e/hosts/matrix/rows.sh")
in_parts=$(for part in $parts; do "$TESTS/matrix/run" --list --part "$part" '*'; done | cut -d' ' -f1 | sort)
assert_eq "$in_parts" "$(table_rows | cut -d' ' -f1 | sort)" "the cases of all parts"
echo "note: $(table_rows | wc -l) cases cover $(possible_pairs | wc -l) pairs"
