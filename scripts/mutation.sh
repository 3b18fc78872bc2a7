#!/usr/bin/env bash
# Mutation testing: how many mechanical bugs do `check` and the tests catch? See docs/methods/self-checks.md.
# The tree is not changed; the mutants are built in a copy of it below target/mutation. Options: scripts/mutation.sh --help
set -euo pipefail
cd "$(dirname "$0")/.."
tools=target/mutation/python
[ -x $tools/bin/pip ] || python3 -m venv $tools
$tools/bin/pip install --quiet --disable-pip-version-check -r scripts/mutation/requirements.txt
exec $tools/bin/python -B scripts/mutation/main.py "$@"
