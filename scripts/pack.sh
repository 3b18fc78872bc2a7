#!/usr/bin/env bash
# Packs the program with its licences into target/packed, unpacks it in an empty folder, and checks that it gives the README's digest
# with nothing on the path and has the licence notices of all dependencies. Needs Python.
# Usage: scripts/pack.sh [PROGRAM]; without one it builds the profile `dist`.
# RELEASE_TAG, if it is set, must be `v` and the version, and the program must then start with glibc 2.17.
set -euo pipefail
cd "$(dirname "$0")/.."
version=$(sed -n 's/^version = "\(.*\)".*/\1/p' Cargo.toml)
if [ "${RELEASE_TAG:-v$version}" != "v$version" ]; then
  echo "the tag is $RELEASE_TAG, but Cargo.toml has the version $version" >&2
  exit 1
fi
host=$(rustc -vV | sed -n 's/^host: //p')
program=dynamo-sim
[[ $host != *windows* ]] || program+=.exe
[ $# -gt 0 ] || cargo build --locked --profile fast

name=dynamo-sim-$version-$host
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p target/packed "$work/$name" "$work/empty"
cp "${1:-target/fast/$program}" "$work/$name/$program"
if [[ -n ${RELEASE_TAG:-} && $host == *linux-gnu ]]; then
  needed=$(readelf --version-info "$work/$name/$program" | grep -Eo 'GLIBC_[0-9.]+' | sort -V | tail -1)
  if ! printf '%s\n' "$needed" GLIBC_2.17 | sort -VC; then
    echo "the program needs $needed, so it would not start on older systems; build it with scripts/dist.sh" >&2
    exit 1
  fi
fi
cp README.md CHANGELOG.md LICENSE-* crates/plot/DejaVuSans-LICENSE.txt "$work/$name/"
python3 scripts/licences.py "$host" "$work/$name/THIRD-PARTY-LICENSES.txt"
tar -C "$work" -czf "$work/$name.tar.gz" "$name"

tar -C "$work/empty" -xzf "$work/$name.tar.gz"
# `cargo tree` lists the crates independently of licences.py.
crates=$(cargo tree --locked --package dynamo-sim --edges normal --prefix none | cut -d' ' -f1,2 | grep -v '^dynamo-sim' | sort -u)
while IFS= read -r crate; do
  if ! grep -qxF "$crate" "$work/empty/$name/THIRD-PARTY-LICENSES.txt"; then
    echo "the archive lacks the licence notice of $crate" >&2
    exit 1
  fi
done <<<"$crates"
# The README's first screen is that of the tour.
expected=$(grep -m1 -Eo '^digest [0-9a-f]{32}' README.md)
found=$( (cd "$work/empty" && env PATH= "./$name/$program" run tour) | grep -Eo '^digest [0-9a-f]{32}')
if [ "$found" != "$expected" ]; then
  echo "the packed program gives $found, but the README has $expected" >&2
  exit 1
fi
mv "$work/$name.tar.gz" target/packed/
echo "target/packed/$name.tar.gz: $found"
