#!/usr/bin/env bash
# Lines of code in `src` and `crates`, by module: Rust and JavaScript without tests, comments and blank lines.
# A revision counts that one instead: scripts/count.sh HEAD~20
set -euo pipefail
cd "$(dirname "$0")/.."
folder=.
if [ $# -gt 0 ]; then
    folder=$(mktemp -d)
    trap 'rm -rf "$folder"' EXIT
    git archive "$1" | tar -x -C "$folder"
fi
cd "$folder"

# Files of modules that are only built for tests.
tests=$(grep -rn -A1 --include='*.rs' '^ *#\[cfg(test)\]' src crates | sed -nE 's/^(.*)\.rs-[0-9]+-(pub(\([a-z]+\))? )?mod ([a-z_]+);.*/\1 \4/p' |
    while read -r parent name; do
        for place in "$(dirname "$parent")" "$parent"; do printf '%s\n' "$place/$name.rs" "$place/$name/"; done
    done)

find src crates -name '*.rs' -o -name '*.js' | LC_ALL=C sort | grep -vF "${tests:-none}" | xargs awk '
    FNR == 1 { inside = 0; pending = 0; split(FILENAME, part, "/"); module = part[2] == "core" ? part[4] : part[2] }
    # A test module ends with the brace that stands where it began.
    inside { if (index($0, close_at) == 1) inside = 0; next }
    /^ *#\[cfg\(test\)\]/ { pending = 1; next }
    pending && /\{$/ { match($0, /^ */); close_at = substr($0, 1, RLENGTH) "}"; inside = 1; pending = 0; next }
    pending { if (/;$/) pending = 0; next }
    /^ *(\/\/.*|\/?\*.*)?$/ { next }
    { lines[module]++; total++ }
    END { for (name in lines) printf "%7d %s\n", lines[name], name; printf "%7d all\n", total }
' | sort -n
