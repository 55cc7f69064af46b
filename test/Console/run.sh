#!/usr/bin/env bash
# Runs the console in Chromium against three processes: run.sh [tests|pictures|figures|trial]. See README.md.
# The last line of the tests is `N passed, N failed`. Exit code 77: something is missing, and the last line says what.
# For Linux.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

task=${1:-tests}
[[ $task =~ ^(tests|pictures|figures|trial)$ ]] || { echo "usage: run.sh [tests|pictures|figures|trial]"; exit 2; }
command -v npm >/dev/null || { echo "no Node.js with npm"; exit 77; }
[ "$task" = trial ] ||
    CHROMIUM=${CHROMIUM:-$(command -v chromium || command -v chromium-browser || command -v google-chrome)} ||
    { echo "no Chromium; install it, or set CHROMIUM"; exit 77; }
PATH=$PATH:/usr/sbin
[ "$task" != tests ] || command -v nginx >/dev/null || { echo "no nginx"; exit 77; }
npm ci --silent || { echo "Playwright cannot be installed"; exit 77; }
if [ -z "${GRAINDB_PROGRAM:-}" ]; then
    command -v dotnet >/dev/null || { echo "no dotnet; install it, or set GRAINDB_PROGRAM"; exit 77; }
    dotnet build ../../src/Silo --verbosity quiet || { echo "0 passed, 1 failed"; exit 1; }
    GRAINDB_PROGRAM=$PWD/../../src/Silo/bin/Debug/net11.0/graindb
fi
command -v "$GRAINDB_PROGRAM" >/dev/null || { echo "GRAINDB_PROGRAM names no program: $GRAINDB_PROGRAM"; exit 77; }
export CHROMIUM GRAINDB_PROGRAM
[ "$task" = tests ] || exec node "${@:2}" "$task.js"

# The data of the nodes and the browser's profile go here, so that tests that break down leave nothing behind.
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
trap 'exit 130' INT TERM

code=0
: >"$scratch/report"
TMPDIR=$scratch node --test-reporter=spec --test-reporter-destination=stdout \
    --test-reporter=tap --test-reporter-destination="$scratch/report" "${@:2}" tests.js || code=$?

count() { awk -v label="$1" '/^# / && $2 == label { number = $3 } END { print number + 0 }' "$scratch/report"; }
passed=$(count pass)
failed=$(($(count fail) + $(count cancelled)))
# A run that breaks down, or has no tests, is a failure although no test failed.
if [ "$failed" = 0 ] && { [ "$code" != 0 ] || [ "$passed" = 0 ]; }; then failed=1; fi
echo "$passed passed, $failed failed"
[ "$failed" = 0 ]
