#!/usr/bin/env bash
# Checks the dependencies against deny.toml. Advisories need the network, so the nightly workflow checks those.
# suite: default
# needs: micromamba
exec tests/tools/from-conda cargo-deny --log-level warn check bans licenses sources
