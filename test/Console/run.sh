#!/usr/bin/env bash
# Runs the console in Chromium against three processes: run.sh [tests|pictures|figures|trial]. See README.md. Exit code
# 77: Node.js or Chromium is missing.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

task=${1:-tests}
[[ $task =~ ^(tests|pictures|figures|trial)$ ]] || { echo "usage: run.sh [tests|pictures|figures|trial]"; exit 2; }
command -v npm >/dev/null || { echo "no Node.js with npm"; exit 77; }
[ "$task" = trial ] ||
    CHROMIUM=${CHROMIUM:-$(command -v chromium || command -v chromium-browser || command -v google-chrome)} ||
    { echo "no Chromium; install it, or set CHROMIUM"; exit 77; }
npm ci --silent || { echo "Playwright cannot be installed"; exit 77; }
if [ -z "${GRAINDB_PROGRAM:-}" ]; then
    dotnet build ../../src/Silo --verbosity quiet
    GRAINDB_PROGRAM=$PWD/../../src/Silo/bin/Debug/net10.0/graindb
fi
export CHROMIUM GRAINDB_PROGRAM
exec node --test-reporter=spec "${@:2}" "$task.js"
