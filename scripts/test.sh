#!/usr/bin/env bash
# Usage: scripts/test.sh ARGUMENTS...
# Runs `cargo test`, but fails if no test ran. Cargo succeeds when a filter matches nothing, as it does after a test has moved.
set -euo pipefail

cargo test "$@" | awk -v command="cargo test $*" '
  { print; fflush() }
  /^test result: / { ran += $4 + $6 }
  END { if (!ran) { print "no test ran: " command > "/dev/stderr"; exit 1 } }
'
