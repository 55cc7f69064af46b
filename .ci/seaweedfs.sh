#!/usr/bin/env bash
# Prints the path of SeaweedFS's program, the S3 server of the tests. Takes it from conda-forge if it is missing.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. .ci/cache.sh

if command -v weed; then exit; fi
command -v micromamba >/dev/null || { echo "needs weed of SeaweedFS, or micromamba to install that"; exit 77; }
installed=$(cached seaweedfs micromamba create -qy -p ./tools -c conda-forge seaweedfs=4.18)
echo "$installed/tools/bin/weed"
