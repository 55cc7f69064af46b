#!/usr/bin/env bash
# pack.sh DIRECTORY: `dotnet pack` in a fresh clone of the last commit.
# Its packages go to DIRECTORY, and nothing else of the clone stays.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# The checkout may belong to another user, and git passes no settings from the environment to the source of a clone.
printf '[safe]\ndirectory = %s\n' "$root" "$root/.git" >"$scratch/gitconfig"
GIT_CONFIG_GLOBAL=$scratch/gitconfig git clone --quiet --no-local --depth 1 "$root" "$scratch/clone"
(cd "$scratch/clone" && dotnet pack)
mkdir -p "$1"
cp "$scratch"/clone/artifacts/*.nupkg "$1"

# Pack says nothing of a project that the solution lacks, or does not build as Release.
for package in graindb GrainDb.{Client,Server,Testing,Orleans{,.Streaming,.EventSourcing},Aspire.Hosting} \
    GrainDb.Backups.{S3,Azure} GrainDb.{DataProtection,AspNetCore}; do
    compgen -G "$scratch/clone/artifacts/$package.[0-9]*.nupkg" >/dev/null || { echo "$package is missing"; exit 1; }
done
