#!/usr/bin/env bash
# Lints Python (ruff, and mypy except for tests), JavaScript (eslint), shell scripts (shellcheck) and workflows (actionlint): every file that
# scripts/lint/exempt.txt does not list. Needs Python and Node.js. The linters are installed below target/lint and
# scripts/lint/node_modules. Without micromamba, the shellcheck in PATH is used in place of the pinned one.
set -euo pipefail
cd "$(dirname "$0")/.."
config=scripts/lint
tools=$PWD/target/lint
mapfile -t exempt < <(grep -v '^#' $config/exempt.txt)

is_exempt() {
  for pattern in "${exempt[@]}"; do
    # shellcheck disable=SC2053 # The list holds patterns.
    [[ $1 == $pattern ]] && return
  done
  return 1
}

python=() typed=() javascript=() shell=()
while IFS= read -r file; do
  is_exempt "$file" && continue
  case $file in
    *.ipynb | tests/*.py | */tests/*.py) python+=("$file") ;;
    *.py | *.pyi) python+=("$file") typed+=("$file") ;;
    *.js | *.mjs | *.cjs) javascript+=("$file") ;;
    *.sh) shell+=("$file") ;;
  esac
done < <(find . -type d \( -name target -o -name node_modules -o -name '.?*' -o -name '*venv' -o -path ./results \) -prune \
  -o -type f -regex '.*\.\(pyi?\|ipynb\|[mc]?js\|sh\)' -printf '%P\n' | sort)

failed=()
# Usage: lint NAME COUNT COMMAND... A linter with no files is not started, since it would pick its own.
lint() {
  echo "$1: $2 file(s)"
  [ "$2" -eq 0 ] || "${@:3}" || failed+=("$1")
}

if [ ${#python[@]} -gt 0 ]; then
  [ -x "$tools/python/bin/pip" ] || python3 -m venv "$tools/python"
  "$tools/python/bin/pip" install --quiet --disable-pip-version-check -r $config/requirements.txt
fi
lint ruff ${#python[@]} "$tools/python/bin/ruff" check --quiet --no-cache --config $config/ruff.toml "${python[@]}"
lint mypy ${#typed[@]} "$tools/python/bin/mypy" --config-file $config/mypy.ini "${typed[@]}"

[ $config/node_modules -nt $config/package-lock.json ] || npm ci --silent --prefix $config
lint eslint ${#javascript[@]} $config/node_modules/.bin/eslint --config $config/eslint.config.mjs "${javascript[@]}"

version=0.11.0
if [ ! -x "$tools/shellcheck-$version/bin/shellcheck" ] && command -v micromamba >/dev/null; then
  micromamba create --quiet --yes --prefix "$tools/shellcheck-$version" --channel conda-forge "shellcheck=$version"
fi
PATH=$tools/shellcheck-$version/bin:$PATH
lint shellcheck ${#shell[@]} shellcheck "${shell[@]}"

version=1.7.12
if [ ! -x "$tools/actionlint-$version/bin/actionlint" ] && command -v micromamba >/dev/null; then
  micromamba create --quiet --yes --prefix "$tools/actionlint-$version" --channel conda-forge "actionlint=$version"
fi
PATH=$PATH:$tools/actionlint-$version/bin
workflows=(.github/workflows/*.yml examples/github/*.yml)
if command -v actionlint >/dev/null; then
  lint actionlint ${#workflows[@]} actionlint "${workflows[@]}"
else
  echo "SKIPPED: the workflows: no actionlint"
fi

if [ ${#failed[@]} -gt 0 ]; then
  echo "failed: ${failed[*]}" >&2
  exit 1
fi
