# shellcheck shell=bash
# What an end-to-end script sources first: the assertions, and the helpers for specs and clusters.

# shellcheck source=tests/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
# shellcheck source=tests/support/lib.sh
. "$TESTS/support/lib.sh"

# use_support NAME...: sources tests/support/NAME.sh for each, in this order. They are not all sourced here, because
# several define the same function for different runtimes. A `declare` at their top level needs -g.
use_support() {
  while (($# > 0)); do
    # shellcheck source=/dev/null # tests/tools/shellcheck-with-sources follows these
    . "$TESTS/support/$1.sh"
    shift
  done
}
