#!/usr/bin/env bash
# Loads the same rows into a strong and an eventual keyspace, in turns, on three idle nodes with TLS.
#
#   dotnet build src/Silo -c Release && test/Measure/measure-loads.sh
#
# Each of ROUNDS (3) imports ROWS (200000) new rows of about 250 bytes into both keyspaces with `graindb import`.
# A round before them warms the nodes up. At the end it counts and exports both keyspaces.
#
# It prints a line for each step: its seconds, and the processor time of the nodes for a row. That time includes SETTLE
# (2) seconds after a load, in which the last replicas catch up, less what idle nodes take in as many seconds.
# BINARY is another build or release. MEGABYTES (1024) is a node's budget. BASE_PORT (28400), CONFIGURATION (Release).
# Needs jq. For Linux. Exit codes: 0 done; 3 a step had the wrong number of rows; any other: it could not go on.
set -euo pipefail
shopt -s inherit_errexit

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
built=bin/${CONFIGURATION:-Release}/net11.0
program=${BINARY:-$repository/src/Silo/$built/graindb}
: "${ROUNDS:=3}" "${ROWS:=200000}" "${SETTLE:=2}" "${MEGABYTES:=1024}" "${BASE_PORT:=28400}"
# shellcheck disable=SC2034 # secured.sh reads it
declare -A port=([graindb]=$BASE_PORT)
# shellcheck source=test/Measure/compare/peers.sh
. "$repository/test/Measure/compare/peers.sh"
# shellcheck source=test/Measure/compare/secured.sh
. "$repository/test/Measure/compare/secured.sh"
# shellcheck source=test/Measure/compare/chores.sh
. "$repository/test/Measure/compare/chores.sh"

measure() { # name keyspace rows pause member verb...
    local began before seconds passed
    before=$(microseconds graindb)
    began=$(now)
    passed=$("$program" "${@:6}" --keyspace "$2" --json | jq ".$5")
    seconds=$(seconds_since "$began")
    [ "$passed" = "$3" ] || { echo "FAILED: $1 of $2 had $passed rows, not $3" && exit 3; }
    sleep "$4"
    printf '%-8s %-9s %8.2f s %9.2f µs\n' "$1" "$2" "$seconds" \
        "$(awk "BEGIN { print ($(microseconds graindb) - $before - $4 * $idle) / $3 }")"
}

echo "$(nproc) cores, $("$program" --version), $ROWS rows a round"
awk -v rows="$ROWS" 'BEGIN {
    for (row = 0; row < rows; row++) {
        for (text = ""; length(text) < 200; ) text = text sprintf("%06x", rand() * 16777216)
        printf "{\"key\":\"orders/%09d\",\"json\":{\"total\":%d,\"note\":\"%s\"}}\n", row, row % 1000, text
    }
}' >"$scratch/rows.jsonl"
"$program" init --data "$scratch/graindb" >/dev/null
export_connection
start_nodes
await is_balanced graindb
await ask graindb 0 /v1/keyspaces/strong -X PUT --json '{}'
await ask graindb 0 /v1/keyspaces/eventual -X PUT --json '{"family":"eventual","conflict":"siblings"}'

idle=$(microseconds graindb)
sleep 3
idle=$((($(microseconds graindb) - idle) / 3))
for round in $(seq 0 "$ROUNDS"); do
    name="load $round"
    [ "$round" != 0 ] || name=warm-up
    for keyspace in strong eventual; do
        measure "$name" $keyspace "$ROWS" "$SETTLE" imported import "$scratch/rows.jsonl" --add-prefix "$round/"
    done
done
for keyspace in strong eventual; do
    measure count $keyspace $((ROWS * (ROUNDS + 1))) 0 count count
    measure export $keyspace $((ROWS * (ROUNDS + 1))) 0 exported export "$scratch/exported.jsonl"
done
