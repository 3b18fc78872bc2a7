#!/usr/bin/env bash
# Installs the Python package into an environment of its own, runs its tests and its notebooks. Usage: scripts/python.sh
# The package reuses the build of the program. PYTHON_PROFILE=fast builds it as in a wheel.
set -euo pipefail
cd "$(dirname "$0")/.."
cargo build --release --quiet
here=$PWD/target/python
python3 -m venv "$here"
python3 scripts/licences.py "$(rustc -vV | sed -n 's/^host: //p')" python/LICENSE-THIRD-PARTY.txt dynamo-sim-python
MATURIN_PEP517_ARGS="--profile ${PYTHON_PROFILE:-release}" "$here/bin/pip" install --quiet --disable-pip-version-check './python[test]'
grep -q '^pyo3 v' "$here"/lib/python*/site-packages/dynamo_sim-*.dist-info/licenses/LICENSE-THIRD-PARTY.txt
empty=$(mktemp -d)
trap 'rm -rf "$empty"' EXIT
(cd "$empty" && "$here/bin/dynamo-sim" run quickstart --quiet)
"$here/bin/pytest" -q python
for notebook in python/examples/*.ipynb; do
  "$here/bin/jupyter" execute "$notebook" >/dev/null
  echo "$notebook: played"
done
