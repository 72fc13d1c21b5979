name: etcd releases

on:
  schedule:
    - cron: "41 5 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  compare:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      # It fails with the releases that modules/etcd lacks. docs/reference/knowledge.md says how to add one.
      - run: tests/tools/new-releases
