#!/usr/bin/env bash
# Measures speed: operations per CPU-second, the parts, instructions an operation, memory. Usage: scripts/bench.sh [OUT]
# With --peers it only times the reference case beside a bare quorum on SimPy and one on simcore.
# Times swing by 10 % and more between runs of one machine; instructions an operation repeat to five digits, so
# compare those when a change is to be judged. Nothing else should run meanwhile.
set -euo pipefail
cd "$(dirname "$0")/.."
if [ "${1:-}" = --peers ]; then
  cargo build --release --quiet
  cargo build --release --quiet --locked --manifest-path benches/peers/Cargo.toml --target-dir target/peers
  python3 -m venv target/peers/python
  target/peers/python/bin/pip install --quiet simpy==4.1.2
  exec target/peers/python/bin/python benches/peers/compare.py
fi
printed=${1:-/dev/null}
exec > >(tee "$printed")
part() { printf '\n== %s\n' "$*"; }

part "operations per CPU-second"
cargo bench --quiet --bench throughput

part "parts: event queue, draws, network"
cargo bench --quiet --bench parts

part "gossip: virtual seconds per CPU-second"
cargo bench --quiet --bench gossip

part "sweeps: a million write-read pairs; 180 runs of a hundred thousand operations, without and with a judge"
cargo build --release --quiet
swept_to=$(mktemp -d)
swept() {
  echo "$*"
  (TIMEFORMAT='  %R s, %U s of CPU time'; time ./target/release/dynamo-sim sweep "$@" --quiet --force --out "$swept_to") 2>&1
}
swept benches/pairs.json -j 1
swept benches/sweep.json --set measure.judge=false
swept benches/sweep.json

part "carts that keep their size: CPU time for ten times as long a run"
for duration in 60s 600s; do swept benches/carts.json --set "duration=$duration"; done
rm -rf "$swept_to"

# The bench's own binary, so that what is counted is what was timed.
bench=$(cargo bench --quiet --bench throughput --no-run --message-format=json 2>/dev/null |
  grep -o '"executable":"[^"]*throughput-[^"]*"' | tail -1 | cut -d'"' -f4)

part "instructions an operation"
scripts/instructions.sh || true

part "peak memory of ten million operations"
if [ -x /usr/bin/time ]; then
  one=$("$bench" --once reference 1)
  for operations in 1000000 10000000; do
    seconds=$(((operations + one - 1) / one))
    /usr/bin/time -f "%M KiB at most, %U s of CPU time" "$bench" --once reference "$seconds" 2>&1 |
      { read -r done_operations; read -r memory; echo "$done_operations operations: $memory"; }
  done
else
  echo "SKIPPED: /usr/bin/time is not installed, so no memory was measured" >&2
fi
