#!/usr/bin/env bash
# javascript.sh [--write]: JavaScript and TypeScript are as Prettier formats them, and ESLint finds nothing in them.
# With --write, Prettier formats them first. Exit code 77: Node.js is missing, or the two cannot be installed.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/cache.sh

install_seconds=60

mode=${1:---check}
[[ $mode =~ ^--(check|write)$ ]] || { echo "usage: javascript.sh [--write]"; exit 2; }
command -v npm >/dev/null || { echo "no Node.js with npm"; exit 77; }
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

inputs=("$PWD"/test/Console/{package.json,package-lock.json,.npmrc})
install_tools() { cp "${inputs[@]}" . && timeout "$install_seconds" npm ci --engine-strict; }
# The argument only names the directory: other inputs, or another Node.js, get an installation of their own.
if ! tools=$(cached javascript install_tools "$(node --version; cat "${inputs[@]}")" 2>"$scratch/log"); then
    cat "$scratch/log"
    if grep -q EUSAGE "$scratch/log"; then echo "package-lock.json does not match package.json"; exit 1; fi
    echo "ESLint and Prettier cannot be installed"
    exit 77
fi
# ESLint's configuration imports packages, so they have to lie beside it.
cp test/Console/{package.json,eslint.config.js} "$scratch"
ln -s "$tools/node_modules" "$scratch"

"$scratch/node_modules/.bin/prettier" --config test/Console/.prettierrc.json --log-level warn "$mode" \
    '{src/Api,test}/Console/**/*.{js,css}' 'test/TypeScript/*.ts' ||
    { echo "to format: .ci/checks/javascript.sh --write"; exit 1; }
"$scratch/node_modules/.bin/eslint" --config "$scratch/eslint.config.js" --max-warnings 0 \
    src/Api/Console test/Console test/TypeScript
