name: walks

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  walk:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v4
      - name: Install Rust
        run: |
          rustup toolchain install 1.95 --profile minimal
          rustup default 1.95
      # The lab hosts are bootstrapped from Debian's archive.
      - run: sudo apt-get update && sudo apt-get install -y debian-archive-keyring
      # Each run takes a hundred seeds that no earlier one has had.
      - run: >-
          sudo env "PATH=$PATH" "RUSTUP_HOME=$HOME/.rustup" CI=true "QUORATE_TEST_SEED=$((GITHUB_RUN_NUMBER * 100))"
          "QUORATE_WALKS_OUT=$PWD/failed-walks" tests/run --exhaustive walks/random
      - if: failure()
        run: sudo chmod -R a+rX failed-walks
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: failed-walks
          path: failed-walks
