#!/usr/bin/env bash
# Feeds damaged input to the readers of tables, quantities, histories and histogram logs, all at once and at low priority.
# Prints how many inputs each got, or the input that made one panic.
#   scripts/fuzz-readers.sh [SECONDS [SEED]]     600 and a random seed unless given
set -euo pipefail
cd "$(dirname "$0")/.."
export FUZZ_SECONDS="${1:-600}" FUZZ_SEED="${2:-$RANDOM}" RUST_BACKTRACE=0
echo "seed $FUZZ_SEED"
exec nice -n 19 scripts/test.sh --test suite data_files::fuzz:: -- --test-threads 4
