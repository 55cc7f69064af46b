#!/usr/bin/env bash
# build-release.sh COMMIT [app]: builds the program of a release from this repository's history, or with `app` its
# test/Tools/OrleansApp, unless artifacts/releases has it already. The last line is its path.
# For Linux.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
kept=$PWD/artifacts/releases/$1${2:+-app}
project=src/Silo program=graindb
[ -z "${2:-}" ] || project=test/Tools/OrleansApp program=GrainDb.OrleansApp

if [ ! -d "$kept" ]; then
    git cat-file -e "$1^{commit}" || { echo "this clone lacks $1; run git fetch --unshallow"; exit 77; }
    scratch=$(mktemp -d) # outside the checkout, whose build settings must not apply
    trap 'rm -rf "$scratch" "$kept.partial"' EXIT
    git archive "$1" | tar -x -C "$scratch"
    # A release may be older than the installed .NET. Then today's SDK builds it, and today's runtime runs it.
    cp global.json "$scratch"
    dotnet build "$scratch/$project" -p:RunAnalyzers=false -p:SourceRevisionId="$(git rev-parse "$1")" \
        -p:RollForward=Major -p:RestoreLockedMode=false -p:TreatWarningsAsErrors=false
    mkdir -p "$kept.partial"
    cp -r "$scratch/$project/bin/Debug/"net*/. "$kept.partial"
    mv "$kept.partial" "$kept"
fi
echo "$kept/$program"
