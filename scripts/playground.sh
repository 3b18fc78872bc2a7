#!/usr/bin/env bash
# Builds the simulator as a WebAssembly module, and puts it into one page without a network, target/playground.html, and into
# target/live-cluster.js, which embeds live clusters in the site. With --check it uses the page in Chromium as a person would, beside
# the program DYNAMO_SIM or a release build, and leaves pictures in target/playground. Exit status 4: it has named something to install.
# PAGE_PROFILE=page-quick builds a slower page in half the time.
set -euo pipefail
cd "$(dirname "$0")/.."
profile=${PAGE_PROFILE:-page}
if ! command -v npm >/dev/null || ! command -v cargo >/dev/null; then
  echo "SKIPPED: the playground needs Rust (cargo) and Node.js 26 or newer (npm); install them and run this again" >&2
  exit 4
fi
wasm=wasm32-unknown-unknown
scripts/cross.sh $wasm build --quiet --profile "$profile" --package dynamo-sim-wasm
# Tests have packages of their own.
[ "${1:-}" = --check ] && more= || more=--omit=dev
(cd wasm/page && npm ci --silent $more)
python3 scripts/licences.py $wasm target/playground-licences.txt dynamo-sim-wasm
node wasm/page/build.mjs "target/$wasm/$profile/dynamo_sim_wasm.wasm" target/playground.html target/live-cluster.js target/playground-licences.txt
echo "target/playground.html: $(($(wc -c <target/playground.html) / 1000)) kB"
if [ "${1:-}" = --check ]; then
  for notice in "serde_json v" "@codemirror/view v" "Rust Standard Library"; do
    grep -qF "$notice" target/playground.html && grep -qF "$notice" target/live-cluster.js || { echo "no licence notice for $notice" >&2; exit 1; }
  done
  mkdir -p target/playground
  [ -n "${DYNAMO_SIM:-}" ] || cargo build --release --quiet
  export DYNAMO_SIM=${DYNAMO_SIM:-target/release/dynamo-sim}
  node wasm/page/test.mjs target/playground.html target/playground
  node wasm/page/cluster/test.mjs target/playground.html target/playground
fi
