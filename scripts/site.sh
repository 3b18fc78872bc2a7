#!/usr/bin/env bash
# Builds the manual with search, the playground and a gallery into target/site, which works below any path and loads nothing from
# elsewhere. With --check it uses the site in Chromium, and leaves pictures in target/site-pictures; --check quick tries less.
# Needs Python and what scripts/playground.sh needs, and installs mdBook below target. DYNAMO_SIM and PLAYGROUND name a program and a
# playground that are built already. REPOSITORY_URL adds a link to the source.
set -euo pipefail
cd "$(dirname "$0")/.."
version=0.5.2
tools=$PWD/target/mdbook-$version
if [ -x "$tools/bin/mdbook" ]; then
  :
elif command -v micromamba >/dev/null; then
  micromamba create --quiet --yes --prefix "$tools" --channel conda-forge "mdbook=$version"
else
  cargo install --quiet --locked --root "$tools" "mdbook@$version"
fi
[ -n "${DYNAMO_SIM:-}" ] || cargo build --release --quiet
[ -n "${PLAYGROUND:-}" ] || scripts/playground.sh

book=target/book
rm -rf $book target/site
python3 scripts/site/book.py "${DYNAMO_SIM:-target/release/dynamo-sim}" $book/src
cp scripts/site/book.toml scripts/site/site.css $book/
[ -z "${REPOSITORY_URL:-}" ] || export MDBOOK_OUTPUT__HTML__GIT_REPOSITORY_URL=$REPOSITORY_URL
"$tools/bin/mdbook" build $book --dest-dir "$PWD/target/site"
cp "${PLAYGROUND:-target/playground.html}" target/site/playground.html

if [ "${1:-}" = --check ]; then
  [ -d wasm/page/node_modules/playwright-core ] || (cd wasm/page && npm ci --silent)
  node wasm/page/site.mjs target/site target/site-pictures "${2:-}"
fi
