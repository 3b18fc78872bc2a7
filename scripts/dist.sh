#!/usr/bin/env bash
# Builds target/dist/dynamo-sim, the program that is given away. A profile of a few runs guides the compiler, and the program then
# needs fewer instructions. Needs `rustup component add llvm-tools`, because an older llvm-profdata cannot read the
# compiler's profiles. Leaves the profile at target/dist/profile, for `scripts/wheels.sh`.
set -euo pipefail
cd "$(dirname "$0")/.."
profdata=$(rustc --print target-libdir)/../bin/llvm-profdata
if [ ! -x "$profdata" ]; then
  echo "llvm-profdata is not installed; run: rustup component add llvm-tools" >&2
  exit 1
fi
work=$PWD/target/guided
rm -rf "$work/raw"
mkdir -p target/dist
# With the target named, build scripts are left alone, and functions have the names that they have in wheels.
host=$(rustc -vV | sed -n 's/^host: //p')
cargo=(cargo build --target "$host")
instrument=-Cprofile-generate=$work/raw
if [[ $host == *linux-gnu ]]; then
  # A program needs the C library that it was linked with. Zig links for the old one that the wheels need.
  python3 -m venv "$work/tools"
  "$work/tools/bin/pip" install --quiet --disable-pip-version-check cargo-zigbuild ziglang
  cargo=(env "PATH=$work/tools/bin:$PATH" cargo zigbuild --target "$host.2.17")
  # cargo-zigbuild changes the names of functions, so a profile fits only if both builds use it. Zig cannot link the profiler.
  instrument+=$'\x1f-Clinker=cc'
fi
build() { CARGO_ENCODED_RUSTFLAGS=$1 "${cargo[@]}" --profile fast --target-dir "$work"; }
build "$instrument"
play() {
  "$work/$host/fast/dynamo-sim" "$@" --quiet --out "$work/out" >/dev/null
  rm -rf "$work/out"
}
for judge in true false; do
  for case in reference everything; do play run "benches/$case.json" --set "measure.judge=$judge"; done
done
play run scenarios/quickstart.json
play sweep scenarios/nrw-tradeoff.json --seeds 1
play sweep benches/tiny.json --seeds 1..2000
"$work/$host/fast/dynamo-sim" check --seeds 1..100 >/dev/null

"$profdata" merge -o target/dist/profile "$work/raw"
build "-Cprofile-use=$PWD/target/dist/profile"
cp "$work/$host/fast/dynamo-sim" target/dist/
ls -l target/dist/dynamo-sim
