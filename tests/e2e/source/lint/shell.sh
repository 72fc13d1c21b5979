#!/usr/bin/env bash
# Checks the shell scripts.
# suite: default
set -euo pipefail

tests/tools/check-assertions
tests/tools/check-scripts

# shellcheck disable=SC2016 # for awk
mapfile -t files < <(find tests .ci examples -type f ! -name '*.rs' ! -name '*.snap' \
  -exec awk '/^#!.*(bash|\/sh)|^# shellcheck shell=/ { print FILENAME } { nextfile }' {} +)
[[ ${#files[@]} -gt 0 ]]
# Checking a file on its own is four times faster. Those with findings are checked again with the files that they source.
findings=$(shellcheck --exclude=SC1091 --format=gcc "${files[@]}") || [[ $? == 1 ]]
cut -d: -f1 <<<"$findings" | sort -u | xargs --no-run-if-empty -n 1 tests/tools/shellcheck-with-sources
