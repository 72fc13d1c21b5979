#!/usr/bin/env bash
# Checks the tools that are written in Python.
# suite: default
# needs: micromamba
set -euo pipefail

mapfile -t files < <(grep -rlx '#!/usr/bin/env python3' tests/tools tests/lab)
tests/tools/from-conda ruff check --no-cache --isolated --select=E4,E7,E9,F,B "${files[@]}"
