#!/usr/bin/env bash
# tests.sh PROJECT [options of xUnit]: runs the short form of a built test project under Wine, as in
# `tests.sh Engine.Tests -class '*Wal*'`. Needs Linux (wine.sh). The last line is `N passed, N failed`.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
built=$here/../${1:?name a test project}/bin/Debug/net11.0
copy=$(mktemp -d "$built-wine-XXXX") # in the clone, because some tests read its files
trap 'rm -rf "$copy"' EXIT
cp -al "$built/." "$copy"
cd "$copy"
[ ! -f graindb.dll ] || "$here/wine.sh" exe graindb.dll

# Wine 8 overflows a thread's stack when a second exception passes through native frames of .NET. Interpreted reflection
# has such frames, so two tests that fail or skip themselves would hang the run.
sed -i s/ForceInterpretedInvoke/ForceEmitInvoke/ "GrainDb.$1.runtimeconfig.json"

# The output goes to a file: Wine's services would inherit a pipe, and keep it open.
code=0
GRAINDB_TESTS='' "$here/wine.sh" run "GrainDb.$1.dll" -noColor "${@:2}" >output 2>&1 </dev/null || code=$?
awk '
    function count(name) { return substr($0, index($0, name ": ") + length(name) + 2) + 0 }
    { sub(/\r$/, ""); print }
    / Total: .* Errors: / {
        passed = count("Total") - count("Failed") - count("Skipped") - count("Not Run")
        summary = passed " passed, " count("Failed") + count("Errors") " failed"
    }
    END { if (summary) print summary; exit !passed }' output || [ "$code" -ne 0 ] || code=1
exit "$code"
