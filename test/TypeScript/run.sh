#!/usr/bin/env bash
# Generates TypeScript clients from docs/openapi.json, and runs the code of docs/typescript.md on a new database.
# Needs `dotnet build src/Silo` first. Exit code 77: something is missing, and the last line says what.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
command -v npm >/dev/null || { echo "no Node.js with npm"; exit 77; }
# shellcheck source=.ci/programs.sh
. "$root/.ci/programs.sh"

tried=0
try() { # what command...
    echo "--- $1, after $SECONDS s"
    "${@:2}" || fail "failed: $1"
    tried=$((tried + 1))
}

page_shows_this_code() {
    local code block blocks=0 fence='```'
    code=$(cat ./*.ts)
    while IFS= read -r -d '' block; do
        [[ $code$'\n' == *"${block#$'\n'}"* ]] || fail "no file of test/TypeScript has this code of the page: $block"
        blocks=$((blocks + 1))
    done < <(sed -n "/^${fence}ts$/,/^$fence$/{/^${fence}ts$/d; s/^$fence$/\x00/; p}" "$root/docs/typescript.md")
    [ "$blocks" -gt 0 ]
}

cp "$root"/test/TypeScript/{*.ts,*.json,.npmrc} "$root/docs/openapi.json" .
try "the page shows the code that runs" page_shows_this_code
npm ci --engine-strict || fail "the generators cannot be installed"
PATH=$PWD/node_modules/.bin:$PATH
try "@hey-api/openapi-ts generates a client" openapi-ts
try "openapi-typescript generates types" openapi-typescript openapi.json -o schema.d.ts
try "the programs compile" tsc
start_database "$root/src/Silo/bin/Debug/net11.0/graindb"
export GRAINDB_ENDPOINT=$database
unset GRAINDB_KEY
try "the client with validation" timeout "$hanging_seconds" tsx validated.ts
try "openapi-fetch" timeout "$hanging_seconds" tsx typed.ts
echo "$tried passed, 0 failed"
