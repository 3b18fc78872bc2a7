#!/usr/bin/env bash
# Builds target/dist/dynamo-sim, the program that is given away. A profile of a few runs guides the compiler, and the program then
# needs fewer instructions. Needs llvm-profdata: that of the toolchain (`rustup component add llvm-tools`), or another of
# LLVM 19 or later (Debian's package llvm-19). Leaves the profile at target/dist/profile, for `scripts/wheels.sh`.
set -euo pipefail
cd "$(dirname "$0")/.."
tools=("$(rustc --print target-libdir)"/../bin/llvm-profdata $({ compgen -c llvm-profdata || true; } | sort -rVu))
[ -x "${tools[0]}" ] || tools=("${tools[@]:1}")
if [ ${#tools[@]} = 0 ]; then
  echo "llvm-profdata is not installed: see the first lines of scripts/dist.sh" >&2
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

# One that is too old says so when it reads what the compiler's own LLVM wrote.
for tool in "${tools[@]}"; do
  if "$tool" merge -o target/dist/profile "$work/raw"; then break; fi
  rm -f target/dist/profile
done
[ -f target/dist/profile ]
build "-Cprofile-use=$PWD/target/dist/profile"
cp "$work/$host/fast/dynamo-sim" target/dist/
ls -l target/dist/dynamo-sim
