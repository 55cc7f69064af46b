#!/usr/bin/env bash
# tests.sh PROJECT [options of xUnit]: runs the short form of a built test project under Wine, as in
# `tests.sh Engine.Tests -class '*Wal*'`. Needs Linux (wine.sh). The last line is `N passed, N failed`.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cd "$here/../${1:?name a test project}/bin/Debug/net10.0"
[ ! -f graindb.dll ] || "$here/wine.sh" exe graindb.dll

# Not a pipe: Wine's services inherit it, and would keep it open.
output=$(mktemp)
trap 'rm "$output"' EXIT
code=0
GRAINDB_TESTS='' "$here/wine.sh" run "GrainDb.$1.dll" -noColor "${@:2}" >"$output" 2>&1 </dev/null || code=$?
awk '
    function count(name) { return substr($0, index($0, name ": ") + length(name) + 2) + 0 }
    { sub(/\r$/, ""); print }
    / Total: .* Errors: / {
        passed = count("Total") - count("Failed") - count("Skipped") - count("Not Run")
        summary = passed " passed, " count("Failed") + count("Errors") " failed"
    }
    END { if (summary) print summary; exit !passed }' "$output" || [ "$code" -ne 0 ] || code=1
exit "$code"
