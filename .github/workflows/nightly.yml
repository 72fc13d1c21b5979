name: nightly

on:
  schedule:
    - cron: "47 0 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # New advisories appear without any commit, and the check needs the network, so it is not part of tests/run.
  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      - uses: mamba-org/setup-micromamba@add3a49764cedee8ee24e82dfde87f5bc2914462 # v2.0.7
        with:
          init-shell: none
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - run: tests/tools/from-conda cargo-deny --locked check advisories

  test:
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24]
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
        with:
          # One test builds an earlier release.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@add3a49764cedee8ee24e82dfde87f5bc2914462 # v2.0.7
        with:
          init-shell: none
      - name: Install Rust
        run: |
          rustup toolchain install 1.100 --profile minimal --component clippy,rustfmt
          rustup default 1.100
      # The lab hosts are bootstrapped from Debian's archive.
      - run: sudo apt-get update && sudo apt-get install -y debian-archive-keyring
      # Each night has walks and seeds that no earlier one has had.
      - run: >-
          sudo env "PATH=$PATH" "RUSTUP_HOME=$HOME/.rustup" "QUORATE_TEST_SEED=$GITHUB_RUN_NUMBER"
          "QUORATE_WALKS_OUT=$PWD/failed-walks" tests/run --nightly --partition count:${{ matrix.shard }}/24
      - if: failure()
        run: sudo mkdir -p failed-walks && sudo chmod -R a+rX failed-walks
      - if: failure()
        uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: failed-walks-${{ matrix.shard }}
          path: failed-walks
