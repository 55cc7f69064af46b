#!/usr/bin/env bash
# deliberate-errors.sh DIRECTORY: the packages there make no deliberate errors. Each needs the type DeliberateError,
# which only Debug builds have.
set -euo pipefail
command -v unzip >/dev/null || { echo "unzip is missing"; exit 77; }
engine=$(mktemp)
trap 'rm -f "$engine"' EXIT

grep -q DeliberateError "$(dirname "${BASH_SOURCE[0]}")/../../src/Engine/bin/Debug/net10.0/GrainDb.Engine.dll"
for package in "$1"/graindb.[0-9]*.nupkg "$1"/GrainDb.Engine.*.nupkg; do
    unzip -p "$package" '*/GrainDb.Engine.dll' >"$engine"
    if grep -q DeliberateError "$engine"; then echo "$package can make deliberate errors"; exit 1; fi
done
