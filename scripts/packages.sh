#!/usr/bin/env bash
# Packages the crates, checks their contents, and type-checks the program from the packaged files alone.
# Usage: scripts/packages.sh
set -euo pipefail
cd "$(dirname "$0")/.."
export CARGO_TARGET_DIR=$PWD/target
version=$(cargo pkgid | sed 's/.*[#@]//')
# Verifying would build every crate again; `cargo check` below finds the same missing files.
cargo package --workspace --no-verify --allow-dirty --quiet

# Below target/package, cargo does not look for an enclosing workspace.
rm -rf target/package/unpacked
mkdir target/package/unpacked
cd target/package/unpacked
crates=(dynamo-sim)
patches=()
for name in $(cd ../../../crates && echo *); do
  crates+=("dynamo-sim-$name")
  patches+=(--config "patch.crates-io.dynamo-sim-$name.path='dynamo-sim-$name'")
done
for crate in "${crates[@]}"; do
  mkdir "$crate"
  # Archives have a fixed modification time, with which cargo would reuse an earlier check.
  tar -xmzf "../$crate-$version.crate" -C "$crate" --strip-components 1
  for licence in LICENSE-MIT LICENSE-APACHE; do cmp "../../../$licence" "$crate/$licence"; done
  echo "$crate: $(find "$crate" -type f | wc -l) files, $(($(wc -c <"../$crate-$version.crate") / 1000)) kB"
done
cmp ../../../crates/plot/DejaVuSans-LICENSE.txt dynamo-sim-plot/DejaVuSans-LICENSE.txt
for folder in tests results python wasm; do
  if [ -e dynamo-sim/$folder ]; then
    echo "$folder/ does not belong in the crate: see \`include\` in Cargo.toml" >&2
    exit 1
  fi
done

cargo check --quiet --manifest-path dynamo-sim/Cargo.toml "${patches[@]}"
