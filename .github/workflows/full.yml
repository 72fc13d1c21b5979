name: full

on:
  schedule:
    - cron: "47 0 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Install Rust
        run: |
          rustup toolchain install 1.95 --profile minimal --component clippy,rustfmt
          rustup default 1.95
      # The lab hosts are bootstrapped from Debian's archive.
      - run: sudo apt-get update && sudo apt-get install -y debian-archive-keyring
      # Each run takes the next sample, so four in a row run every sampled script.
      - run: >-
          sudo env "PATH=$PATH" "RUSTUP_HOME=$HOME/.rustup" CI=true "QUORATE_TEST_SEED=$GITHUB_RUN_NUMBER"
          tests/run --full
