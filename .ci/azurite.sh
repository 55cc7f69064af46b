#!/usr/bin/env bash
# Prints the path of Azurite's program for blobs, which stands for Azure in the tests. Takes it from npm, once.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. .ci/cache.sh

command -v npm >/dev/null || { echo "no Node.js with npm"; exit 77; }

installed=$(cached azurite npm install --prefix . --ignore-scripts --no-audit --no-fund --loglevel error azurite@3.38.0)
echo "$installed/node_modules/.bin/azurite-blob"
