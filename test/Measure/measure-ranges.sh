#!/usr/bin/env bash
# What many ranges cost: one node with 2 000 ranges of 1 MB, of which 20 are in use.
#
#   test/Measure/measure-ranges.sh
#
# The node has a heap of 1 GiB, so a budget of 464 MiB. Prints its largest memory while it is filled, and after a
# restart the time until it is ready, the first read of cold ranges, and memory and processor time while nobody asks
# anything. RANGES (2000), BASE_PORT (28400).
# BINARY: see deploy/local-cluster.sh.
# Exit codes: 0 done, 1 a request failed, 2 wrong use.
# For Linux.
set -euo pipefail

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
ranges=${RANGES:-2000}
base=${BASE_PORT:-28400}
active=20
compile_seconds=90 # for about a minute after its start the runtime compiles hot methods again
idle_seconds=30
url=http://127.0.0.1:$((base + 1))/v1

[ $# = 0 ] || { sed -n '2,/^set -euo/{/^set -euo/d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}" >&2; exit 2; }
fail() { printf 'measure-ranges: %s\n' "$*" >&2; exit 1; }

scratch=$(mktemp -d)
export GRAINDB_DATA=$scratch/graindb
export GRAINDB_HTTP_BASE=$base GRAINDB_SILO_BASE=$((base + 10)) GRAINDB_GATEWAY_BASE=$((base + 20))
[ -z "${BINARY:-}" ] || export GRAINDB_BINARY=$BINARY
trap '"$repository/deploy/local-cluster.sh" down >/dev/null 2>&1 || true; rm -rf "$scratch"' EXIT
trap 'exit 1' INT TERM

cluster() {
    "$repository/deploy/local-cluster.sh" "$@" >"$scratch/out" 2>&1 || fail "$* failed: $(tail -n 5 "$scratch/out")"
}
restart() {
    cluster down
    began=$EPOCHREALTIME
    DOTNET_GCHeapHardLimit=40000000 cluster start node1
    read -r pid _ <"$GRAINDB_DATA/run/node1.pid"
}
megabytes() { awk -v name="$1:" '$1 == name { print int($2 / 1024) }' "/proc/$pid/status"; }
ticks() { awk '{ print $14 + $15 }' "/proc/$pid/stat"; }

cluster up 1
restart
curl -sf -o /dev/null -X PUT -H 'Content-Type: application/json' -H 'GrainDb-Timeout: 60s' \
    -d "{\"splitKeys\":[$(seq -s , -f '"%04g"' 2 "$ranges")]}" "$url/keyspaces/many" ||
    fail "the keyspace was not created"
head -c 100000 /dev/urandom >"$scratch/value"
curl -sSf --fail-early --retry 5 -X PUT -H 'Content-Type: application/octet-stream' --data-binary "@$scratch/value" \
    "$url/kv/many/[0001-$ranges]-[0-9]" >/dev/null || fail "not filled"
echo "filled $ranges ranges of 1 MB; the process took $(megabytes VmHWM) MiB at most"

restart
awk -v from="$began" -v to="$EPOCHREALTIME" 'BEGIN { printf "ready after %.1f s\n", to - from }'
curl -sSf -o /dev/null -w 'first request of the process, which compiles the way of a read: %{time_total} s\n' \
    "$url/kv/many/0002-0"
curl -sSf --fail-early -o /dev/null -w '%{time_total}\n' "$url/kv/many/[0001-$ranges:$((ranges / active))]-0" |
    sort -n | awk '{ took[NR] = $1 * 1000 } END {
        printf "first read of %d cold ranges: median %.0f ms, longest %.0f ms\n", NR, took[int((NR + 1) / 2)], took[NR]
    }'
sleep $compile_seconds
before=$(ticks)
sleep $idle_seconds
echo "idle: $(megabytes VmRSS) MiB," \
    "$((($(ticks) - before) * 1000 / $(getconf CLK_TCK) / idle_seconds)) ms of processor time per second"
