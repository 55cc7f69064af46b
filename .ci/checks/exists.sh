#!/usr/bin/env bash
# The Exists of .NET return false after any error, so a node must not decide by them (docs/protocols/deleting.md).
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

# These only search for programs, or choose the words of a refusal.
harmless=(':!src/Aspire' ':!src/Cli' ':!src/Silo/CommandLine' ':!src/Grains/Node/FilePermissions.cs')
if git grep -nE '\b(File|Directory|Path|(File|Directory)Info\(.*\))\.Exists\b' -- 'src/*.cs' "${harmless[@]}"; then
    echo "use PathStatus or IWalFileSystem instead"
    exit 1
fi
