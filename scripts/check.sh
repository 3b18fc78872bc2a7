#!/usr/bin/env bash
# What has to hold before a change goes out: format, lints, documentation, tests.
# The same and more, on a clean checkout: .ci/run
set -euo pipefail
cd "$(dirname "$0")/.."
cargo fmt --check
cargo clippy --workspace --all-targets -- -D warnings
scripts/lint.sh
scripts/rustdoc.sh
cargo rustc --quiet --profile check -p dynamo-sim --lib --no-default-features -- -D warnings
cargo test
scripts/slow-tests.sh --unit
