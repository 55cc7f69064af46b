#!/usr/bin/env bash
# build-native.sh DIRECTORY: publishes the Debug build of graindb with native code. Fault tests start hundreds of
# nodes, and a portable one spends most of its start on compiling.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
runtime=linux-$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')

# Publishing restores for one platform. Later steps run the portable build without restoring.
trap 'dotnet restore "$root/src/Silo"' EXIT

dotnet publish "$root/src/Silo" -c Debug -r "$runtime" --self-contained -o "${1:?name a directory}" \
    -p:PublishReadyToRun=true -p:CustomAfterMicrosoftCommonTargets="$root/.ci/native.targets" \
    -p:NuGetLockFilePath=obj/native.lock.json -p:RestoreLockedMode=false
