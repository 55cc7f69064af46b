#!/usr/bin/env bash
# Ten times more data than memory, beside the same program with all in memory and beside PostgreSQL.
#
#   dotnet build -c Release && test/Measure/compare-memory.sh
#
# Each side has three processes and KEYS (1200000) values of 256 random characters. MEGABYTES (32) is the memory budget
# of the side `disk`, and shared_buffers of PostgreSQL. Gets are medians of ROUNDS (5) rounds of SECS (3) seconds, in
# turn. Then `disk` takes puts of new keys for MINUTES (10) without a pause, and the others before and after that.
# GrainDb first gets each load in rounds of WARM (10) seconds, until its nodes hardly compile any more.
# BASE_PORT (28100), CONFIGURATION (Release). Needs Debian's postgresql.
# For Linux.
set -euo pipefail
shopt -s inherit_errexit

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
built=bin/${CONFIGURATION:-Release}/net11.0
loadtool=$repository/test/Tools/LoadTool/$built/loadtool
: "${BASE_PORT:=28100}" "${KEYS:=1200000}" "${MEGABYTES:=32}"
all_keys=100000000 # so many that nearly every put is of a new one
declare -A port=([disk]=$BASE_PORT [memory]=$((BASE_PORT + 6))) budget=([disk]=$MEGABYTES [memory]=4096)
# shellcheck source=test/Measure/compare/peers.sh
. "$repository/test/Measure/compare/peers.sh"

load() { # side work keys seconds: prints operations a second, and the p99
    if [ "$1" = postgres ]; then
        pgbench -n -h 127.0.0.1 -p "$postgres_port" -U postgres -M prepared -c 64 -T "$4" -D keys="$3" \
            -f "$repository/test/Measure/compare/$2.sql" postgres | awk '/^tps/ { printf "%d -\n", $3 }'
    else
        "$loadtool" run --endpoints "$(urls "${port[$1]}")" --workload "$2" --keys "$3" --warmup 1s --duration "$4s" \
            --seed $RANDOM >"$scratch/report"
        awk -v work="$2" '$1 == work { print $2, $8; exit $5 > 0 }' "$scratch/report" ||
            { cat "$scratch/report" >&2; exit 1; }
    fi
}
puts() { printf 'puts, %s, %s s: ' "$@" && load "$1" put $all_keys "$2"; } # side seconds
warm_round() { load "$2" "${1% *}" "${1#* }" "${WARM:-10}"; } # "work keys" side
metrics_of() { curl -fsS "http://127.0.0.1:[${port[$1]}-$((port[$1] + 2))]/metrics"; }

for side in disk memory; do
    GrainDb__MemoryMegabytes=${budget[$side]} start_graindb $side "$repository/src/Silo/$built/graindb" "${port[$side]}"
    "$loadtool" fill --endpoints "$(urls "${port[$side]}")" --keys "$KEYS" --clients 4 --batch 500 --timeout 60s
done
# PostgreSQL does not compress such short values, so they need not be random.
start_postgres $((BASE_PORT + 12)) "${MEGABYTES}MB"
sql -c 'CREATE TABLE kv (k text PRIMARY KEY, v bytea NOT NULL)' \
    -c "INSERT INTO kv SELECT 'k' || lpad(generate_series(0, $KEYS - 1)::text, 8, '0'), repeat('v', 256)::bytea" \
    -c 'VACUUM ANALYZE' -c CHECKPOINT

echo "operations a second, and the p99 in ms"
for keys in 20000 "$KEYS"; do
    warm_up "get $keys" disk memory
    for round in $(seq "${ROUNDS:-5}"); do
        for side in $(rotated "$round" disk memory postgres); do
            load "$side" get "$keys" "${SECS:-3}" >>"$scratch/$side $keys"
        done
    done
    for side in disk memory postgres; do
        echo "gets of $keys keys, $side: $(median "$scratch/$side $keys" 1) $(median "$scratch/$side $keys" 2)"
    done
done

warm_up "put $KEYS" disk memory
puts postgres 20
puts memory 20
puts disk $((${MINUTES:-10} * 60))
curl -fsS "http://127.0.0.1:${port[disk]}/metrics" | grep '^graindb_runs_'
du -s -B MB "$scratch/disk/n0"
# shellcheck disable=SC2086 # a list of ids. Merges that are left must not slow the others down
{ kill -KILL ${group[disk]} && wait ${group[disk]}; } 2>/dev/null || true
puts memory 20
puts postgres 20
