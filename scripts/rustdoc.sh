#!/usr/bin/env bash
# Builds the documentation of all crates, and fails on any warning. Usage: scripts/rustdoc.sh
set -euo pipefail
cd "$(dirname "$0")/.."
# The inner crates are documented for contributors, so their private modules are included.
RUSTDOCFLAGS="-D warnings -A rustdoc::private_intra_doc_links" cargo doc --no-deps --quiet --keep-going --document-private-items \
  --workspace --exclude dynamo-sim --exclude dynamo-sim-python --exclude dynamo-sim-wasm
RUSTDOCFLAGS="-D warnings" cargo doc --no-deps --quiet
