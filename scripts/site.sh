#!/usr/bin/env bash
# Builds the manual with search, the playground and a gallery into target/site, which works below any path and loads nothing from
# elsewhere. With --check it uses the site in Chromium, and leaves pictures in target/site-pictures; --check quick tries less.
# Needs Python and what scripts/playground.sh needs, and installs mdBook below target. DYNAMO_SIM and PLAYGROUND name a program and a
# playground that are built already, the latter with its live-cluster.js beside it. REPOSITORY_URL adds a link to the source.
set -euo pipefail
cd "$(dirname "$0")/.."
command -v python3 >/dev/null || { echo "the site needs Python 3.14 or newer (python3); install it and run this again" >&2; exit 4; }
# First, since it is the most likely to name something that is missing.
[ -n "${PLAYGROUND:-}" ] || scripts/playground.sh
playground=${PLAYGROUND:-target/playground.html}
version=0.5.4
tools=$PWD/target/mdbook-$version
if [ -x "$tools/bin/mdbook" ]; then
  :
elif command -v micromamba >/dev/null; then
  # conda-forge may lack the newest patch release, but saves minutes of compiling.
  micromamba create --quiet --yes --prefix "$tools" --channel conda-forge "mdbook=${version%.*}"
else
  cargo install --quiet --locked --root "$tools" "mdbook@$version"
fi
[ -n "${DYNAMO_SIM:-}" ] || cargo build --release --quiet

book=target/book
rm -rf $book target/site
python3 scripts/site/book.py "${DYNAMO_SIM:-target/release/dynamo-sim}" $book/src
cp scripts/site/book.toml scripts/site/site.css $book/
[ -z "${REPOSITORY_URL:-}" ] || export MDBOOK_OUTPUT__HTML__GIT_REPOSITORY_URL=$REPOSITORY_URL
"$tools/bin/mdbook" build $book --dest-dir "$PWD/target/site"
# Only on the site is there a manual to lead back to, whose pages have loaded the simulator already.
sed -e 's/<a hidden id="manual"/<a id="manual"/' -e 's|^<script type="text/plain" id="module">.*|<script src="live-cluster.js"></script>|' \
  -e "/^<meta http-equiv/s/script-src/& 'self' file:/" "$playground" >target/site/playground.html
cp "$(dirname "$playground")/live-cluster.js" target/site/

if [ "${1:-}" = --check ]; then
  [ -d wasm/page/node_modules/playwright-core ] || (cd wasm/page && npm ci --silent)
  node wasm/page/site.mjs target/site target/site-pictures "${2:-}"
fi
