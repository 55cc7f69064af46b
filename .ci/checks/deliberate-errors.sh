#!/usr/bin/env bash
# deliberate-errors.sh DIRECTORY: the packages there make no deliberate errors. Each needs the name DeliberateError,
# which only Debug builds have.
set -euo pipefail
command -v unzip >/dev/null || { echo "unzip is missing"; exit 77; }
assembly=$(mktemp)
trap 'rm -f "$assembly"' EXIT

# check PROJECT PACKAGE...: the Debug build of the project has the name, and its assembly in the packages has not.
check() {
    local project=$1 package
    shift
    grep -q DeliberateError "$(dirname "${BASH_SOURCE[0]}")/../../src/$project/bin/Debug/net11.0/GrainDb.$project.dll"
    for package; do
        unzip -p "$package" "*/GrainDb.$project.dll" >"$assembly"
        if grep -q DeliberateError "$assembly"; then echo "$package can make deliberate errors"; exit 1; fi
    done
}

check Engine "$1"/graindb.[0-9]*.nupkg "$1"/GrainDb.Engine.*.nupkg
check Client "$1"/graindb.[0-9]*.nupkg "$1"/GrainDb.Client.*.nupkg
