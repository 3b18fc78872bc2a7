#!/usr/bin/env bash
# Runs the tests that `cargo test` leaves out because of their time.
#   scripts/slow-tests.sh              the unit tests and the slow tier, with small searches, which .ci/run runs too
#   scripts/slow-tests.sh --unit       only the unit tests
#   scripts/slow-tests.sh --ignored    only the slow tier and the small searches
#   scripts/slow-tests.sh --beyond-ci  the searches at their full size, and all that is too slow for .ci/run
set -euo pipefail
cd "$(dirname "$0")/.."

crates=(--workspace --exclude dynamo-sim-python --exclude dynamo-sim-wasm)
targets=("${crates[@]}" --lib --test suite)

# Runs the tests that are ignored for a reason. The test harness selects only by name, so the names come from the source.
run_ignored() {
  local names paths
  mapfile -t names < <(grep -rh -A3 --include='*.rs' "#\[ignore = \"$1" src crates tests | sed -n 's/^ *fn \([a-z0-9_]*\)(.*/::\1: test/p')
  # Whole paths, because one name may be the start of another in a slower tier.
  mapfile -t paths < <(cargo test "${targets[@]}" -- --ignored --list | grep -Ff <(printf '%s\n' "${names[@]}") | sed 's/: test$//')
  [ ${#names[@]} -gt 0 ]
  [ ${#paths[@]} -gt 0 ]
  cargo test --no-fail-fast "${targets[@]}" -- --ignored --exact "${paths[@]}"
}

# Lets the tests start the release program, which is faster.
with_release() {
  cargo build --release --quiet
  DYNAMO_SIM=$PWD/target/release/dynamo-sim "$@"
}

case ${1:-} in
  "")
    scripts/slow-tests.sh --unit
    scripts/slow-tests.sh --ignored
    ;;
  --unit) cargo test --no-fail-fast "${crates[@]}" --lib ;;
  # One run, so that the long searches overlap with the other tests.
  --ignored) with_release run_ignored 'slow\(: a search\)\?"' ;;
  --beyond-ci)
    # Debug assertions are among what a search may trip.
    run_ignored 'slow: a search"'
    export FULL_SEARCHES=1
    with_release run_ignored 'slow: a search"'
    cargo test --test mutants -- --ignored
    run_ignored 'too slow for CI'
    scripts/scenarios.sh scenarios
    scripts/cassandra/report.py --check
    scripts/reference.sh --check ledger scorecard paper nines error-rates fit pbs intervals
    ;;
  *) echo "usage: $0 [--unit | --ignored | --beyond-ci]" >&2; exit 2 ;;
esac
