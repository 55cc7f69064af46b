#!/usr/bin/env bash
# Each package of Directory.Packages.props has its reason in docs/dependencies.md.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

wrong=0 count=0
while IFS= read -r package; do
    count=$((count + 1))
    grep -qF "\`$package\`" docs/dependencies.md ||
        { echo "$package: no reason in docs/dependencies.md"; wrong=1; }
done < <(sed -n 's/.*PackageVersion Include="\([^"]*\)".*/\1/p' Directory.Packages.props)
[ "$wrong" = 0 ] && [ "$count" -gt 0 ]
