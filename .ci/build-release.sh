#!/usr/bin/env bash
# build-release.sh COMMIT: builds the program of a release from this repository's history, unless artifacts/releases has
# it already. The last line is its path.
# For Linux.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
kept=$PWD/artifacts/releases/$1

if [ ! -d "$kept" ]; then
    git cat-file -e "$1^{commit}" || { echo "this clone lacks $1; run git fetch --unshallow"; exit 77; }
    scratch=$(mktemp -d) # outside the checkout, whose build settings must not apply
    trap 'rm -rf "$scratch" "$kept.partial"' EXIT
    git archive "$1" | tar -x -C "$scratch"
    dotnet build "$scratch/src/Silo" -p:RunAnalyzers=false -p:SourceRevisionId="$(git rev-parse "$1")"
    mkdir -p "$kept.partial"
    cp -r "$scratch/src/Silo/bin/Debug/net10.0/." "$kept.partial"
    mv "$kept.partial" "$kept"
fi
echo "$kept/graindb"
