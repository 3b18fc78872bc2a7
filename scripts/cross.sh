#!/usr/bin/env bash
# Runs cargo for another machine: with the target's standard library where rustup has installed it (`rustup target add TARGET`),
# else with the library that Debian's packages rustc-web,
# cargo-web and rust-web-src build, if they are new enough. Usage: scripts/cross.sh TARGET ARGUMENT…
# Exit status 4: there is no way to build for it.
set -euo pipefail
target=$1
shift
root=$(cd "$(dirname "$0")/.." && pwd)
needed=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' "$root/Cargo.toml")
case $target in
  wasm32-*) std=std,panic_abort linker=$(find "$(rustc --print sysroot)" -name rust-lld | head -1) ;;
  *) std=std linker=${target%%-*}-linux-gnu-gcc ;;
esac
export "CARGO_TARGET_$(tr a-z- A-Z_ <<<"$target")_LINKER=$linker"
if ! command -v "$linker" >/dev/null; then
  echo "SKIPPED: no linker for $target ($linker)" >&2
  exit 4
elif [ -d "$(rustc --print target-libdir --target "$target")" ]; then
  cargo "$@" --target "$target"
elif [ -d /usr/lib/rustlib/src/rust/library ] && [ -x /usr/bin/cargo ] &&
  printf '%s\n' "$needed" "$(/usr/bin/rustc --version | cut -d' ' -f2)" | sort -V -C; then
  RUSTC_BOOTSTRAP=1 RUSTC=/usr/bin/rustc /usr/bin/cargo "$@" --target "$target" "-Zbuild-std=$std"
else
  echo "SKIPPED: no Rust standard library for $target; install it with: rustup target add $target" >&2
  exit 4
fi
