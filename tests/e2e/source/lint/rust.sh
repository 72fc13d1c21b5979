#!/usr/bin/env bash
# Checks the Rust source and its manifests. Clippy runs in the build.
# suite: default
set -euo pipefail

cargo fmt --check
tests/tools/check-imports
cargo package --locked --no-verify --allow-dirty --quiet

# A difference from the crate would make the fuzz targets build the dependencies again.
cargo update --locked --workspace --manifest-path tests/fuzz/Cargo.toml
dev_profile() { sed -n '/^\[profile\.dev\]/,/^\[profile\.release\]/p' "$1" | grep -v '^#'; }
diff <(dev_profile Cargo.toml) <(dev_profile tests/fuzz/Cargo.toml)
