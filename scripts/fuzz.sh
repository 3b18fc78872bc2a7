#!/usr/bin/env bash
# What tests/scenario/fuzz.rs tries, with other cases each time and so many of each kind: extremes of the leaves of the format, changed
# scenarios, assignments, traces, histories and journals. What fails is shrunk and printed.
#   scripts/fuzz.sh [CASES]     20000 unless given
set -euo pipefail
cd "$(dirname "$0")/.."
PROPTEST_CASES="${1:-20000}" RUST_BACKTRACE=0 exec scripts/test.sh --profile bench --test suite fuzz::
