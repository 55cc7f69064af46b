#!/usr/bin/env bash
# What unequal callers get of a busy key, with claims and without: quick and slow delegates, readers, updates, plain
# puts, cancellations, several keyspaces and a small pool of connections. test/Simulation/Claims/Mixes has the mixes.
#
#   dotnet build -c Release && test/Measure/compare-claims.sh [MIX...]
#
# Each mix runs ROUNDS (2) times for SECS (4) seconds in each way. SIDES (client silo): `client` is the .NET client on
# three processes, and `silo` is a program that is its own only node.
# BASE_PORT (28100), CONFIGURATION (Release), BINARY.
# Exit codes: 0 done, 3 a kind of caller is much worse off with claims, any other: something failed.
set -euo pipefail

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
built=bin/${CONFIGURATION:-Release}/net11.0
benchmarks=$repository/test/Tools/Benchmarks/$built/GrainDb.Benchmarks
base=${BASE_PORT:-28100}
# shellcheck source=test/Measure/compare/peers.sh
. "$repository/test/Measure/compare/peers.sh"

code=0
for side in ${SIDES:-client silo}; do
    target=silo
    if [ "$side" = client ]; then
        start_graindb graindb "${BINARY:-$repository/src/Silo/$built/graindb}" "$base"
        target=$(urls "$base")
    fi
    echo "$side: $(nproc) cores, ${ROUNDS:=2} rounds of ${SECS:=4} s"
    "$benchmarks" claim-mixes "$target" "$ROUNDS" "$SECS" "$@" || code=$?
done
exit $code
