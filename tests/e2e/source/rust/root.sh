#!/usr/bin/env bash
# Runs the Rust tests that act as other accounts, or mount file systems.
# suite: default
# needs: root
exec tests/tools/rust-tests "needs root"
