#!/usr/bin/env bash
# ESLint finds nothing in the console and its tests. Exit code 77: Node.js or ESLint is missing.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

install_seconds=60

command -v npm >/dev/null || { echo "no Node.js with npm"; exit 77; }
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cp test/Console/{package.json,package-lock.json,.npmrc,eslint.config.js} "$scratch"
if ! log=$(cd "$scratch" && timeout "$install_seconds" npm ci --engine-strict 2>&1); then
    echo "$log"
    if [[ $log == *EUSAGE* ]]; then echo "package-lock.json does not match package.json"; exit 1; fi
    echo "ESLint cannot be installed"
    exit 77
fi
"$scratch/node_modules/.bin/eslint" --config "$scratch/eslint.config.js" --max-warnings 0 src/Api/Console test/Console
