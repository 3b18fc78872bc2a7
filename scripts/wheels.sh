#!/usr/bin/env bash
# Builds wheels of the Python package for every Python from 3.14 on: one for this machine, and one for Linux on ARM if its
# Rust target is installed (`rustup target add aarch64-unknown-linux-gnu`). Usage: scripts/wheels.sh [FOLDER]
set -euo pipefail
cd "$(dirname "$0")/.."
folder=${1:-target/wheels}
tools=$PWD/target/wheel-tools
python3 -m venv "$tools"
bin=$tools/bin
[ -d "$bin" ] || bin=$tools/Scripts
# Zig links for other machines, and for older C libraries than that of this one.
"$bin/pip" install --quiet --disable-pip-version-check 'maturin>=1.17,<2' ziglang
# As the program that is given away, if that was built before.
if [ -f target/dist/profile ]; then export CARGO_ENCODED_RUSTFLAGS="-Cprofile-use=$PWD/target/dist/profile"; fi
for target in "$(rustc -vV | sed -n 's/^host: //p')" aarch64-unknown-linux-gnu; do
  if rustup target list --installed | grep -qx "$target"; then
    [[ $target == *linux* ]] && zig=--zig || zig=
    python3 scripts/licences.py "$target" python/LICENSE-THIRD-PARTY.txt dynamo-sim-python
    PATH=$bin:$PATH maturin build --profile fast --manifest-path python/Cargo.toml --target "$target" $zig --out "$folder"
  elif [ "$(uname)" = Linux ]; then
    echo "SKIPPED: the wheel for $target, since that Rust target is not installed" >&2
  fi
done
# pip picks the wheel of this machine.
"$bin/pip" install --quiet --disable-pip-version-check --force-reinstall --no-deps --no-index --find-links "$folder" dynamo-sim
"$bin/python" -I -m dynamo_sim validate quickstart
ls "$folder"
