#!/usr/bin/env bash
# What it costs to add a node to a million keys: three processes on this host get a fourth, while clients write at a
# fixed rate.
#
#   test/Measure/measure-join.sh
#
# Prints the p99 of puts before and during the join, how long it took from the start of the process until the last range
# had moved, and what was copied. Needs jq. KEYS (1000000), RANGES (16), RATE (1000 puts per second), BASE_PORT (28300).
# BINARY: see deploy/local-cluster.sh.
# Exit codes: 0 done, 1 the node did not get its share, 2 wrong use.
# For Linux.
set -euo pipefail

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
keys=${KEYS:-1000000}
ranges=${RANGES:-16}
rate=${RATE:-1000}
base=${BASE_PORT:-28300}
patience=600
keyspace=joined
loadtool=$repository/test/Tools/LoadTool/bin/Release/net11.0/loadtool

[ $# = 0 ] || { sed -n '2,/^set -euo/{/^set -euo/d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}" >&2; exit 2; }
say() { printf '%s\n' "$*"; }
fail() { printf 'measure-join: %s\n' "$*" >&2; exit 1; }

scratch=$(mktemp -d)
export GRAINDB_DATA=$scratch/graindb
export GRAINDB_HTTP_BASE=$base GRAINDB_SILO_BASE=$((base + 10)) GRAINDB_GATEWAY_BASE=$((base + 20))
[ -z "${BINARY:-}" ] || export GRAINDB_BINARY=$BINARY

clean_up() {
    trap - EXIT INT TERM
    [ -z "${load:-}" ] || kill -INT -- "-$load" 2>/dev/null || true
    [ ! -f "$GRAINDB_DATA/run/nodes" ] || "$repository/deploy/local-cluster.sh" down >/dev/null 2>&1 || true
    rm -rf "$scratch"
}
trap clean_up EXIT
trap 'exit 1' INT TERM

endpoints=$(printf 'http://127.0.0.1:%d,' $((base + 1)) $((base + 2)) $((base + 3)))
endpoints=${endpoints%,}
first=${endpoints%%,*}
cluster() {
    "$repository/deploy/local-cluster.sh" "$@" >"$scratch/out" 2>&1 || fail "$* failed: $(tail -n 5 "$scratch/out")"
}
put() { # seconds file
    "$loadtool" run --workload put --endpoints "$endpoints" --keyspace "$keyspace" --keys "$keys" --rate "$rate" \
        --duration "$1s" --warmup 5s --json "$2" >"$2.out" 2>&1
}
latency() {
    jq -r '.operations.put | "p50 \(.latencyMilliseconds.p50) ms, p99 \(.latencyMilliseconds.p99) ms, "
        + "\(.failed) failed of \(.succeeded + .failed)"' "$1"
}

say "building"
dotnet build "$repository/test/Tools/LoadTool" -c Release --nologo -v quiet >"$scratch/build" 2>&1 ||
    { cat "$scratch/build"; fail "the build failed"; }
cluster up 3
split_keys=$(for ((i = 1; i < ranges; i++)); do printf '"k%08d",' $((i * (keys / ranges))); done)
curl -sf -o /dev/null -X PUT -H 'Content-Type: application/json' \
    -d "{\"partitions\":$ranges,\"splitKeys\":[${split_keys%,}],\"replicationFactor\":3}" \
    "$first/v1/keyspaces/$keyspace" || fail "the keyspace was not created"
say "filling $keys keys into $ranges ranges"
"$loadtool" fill --endpoints "$first" --keyspace "$keyspace" --keys "$keys" --batch 200 --clients 8 \
    >"$scratch/fill" 2>&1 || { cat "$scratch/fill"; fail "not filled"; }
put 30 "$scratch/before.json" || fail "no load: $(cat "$scratch/before.json.out")"
say "before: $(latency "$scratch/before.json")"

set -m # a process group of its own, which SIGINT reaches
put $patience "$scratch/during.json" & load=$!
set +m
began=$EPOCHREALTIME since=$(date -u +%FT%T)
cluster up 4
joined() { # the operations since then, once all are done
    curl -sf -m 10 "$first/v1/operations" | jq -ce --arg since "$since" '[.operations[] | select(.startedAt > $since)]
        | if length > 0 and all(.state == "done")
          then {ranges: map(.ranges) | add, moved: map(.movedBytes) | add, forecast: map(.forecastBytes) | add}
          else empty end'
}
until operation=$(joined) && [ -n "$operation" ]; do
    awk -v from="$began" -v to="$EPOCHREALTIME" -v patience=$patience 'BEGIN { exit to - from > patience }' ||
        fail "node4 has not got its share: $(curl -s -m 10 "$first/v1/operations")"
    sleep 0.2
done
took=$(awk -v from="$began" -v to="$EPOCHREALTIME" 'BEGIN { printf "%.1f", to - from }')
kill -INT -- "-$load"
wait "$load" || true
load=
say "during: $(latency "$scratch/during.json")"
say "node4 had its share after $took s: $(jq -r '"\(.ranges) ranges, \(.moved / 1048576 | floor) MiB copied, "
    + "\(.forecast / 1048576 | floor) MiB forecast"' <<<"$operation")"
