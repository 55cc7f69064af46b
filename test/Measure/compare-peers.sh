#!/usr/bin/env bash
# GrainDb beside PostgreSQL, Redis and etcd: three processes each on loopback, in turn in one run.
#
#   dotnet build -c Release && test/Measure/compare-peers.sh [CASE...]
#
# With plain load generators, 64 connections, at the leader:     get scan put transfer
# With .NET clients that know all endpoints, and so many tasks:  get:64 get:512 put:64 put:512
# Only on GrainDb, over all nodes: spread (puts), hashed (over 32 partitions), eventual (at quorum), orders.
# Only on GrainDb, at the leader: lone (puts of one client), tail (puts at half of the slowest side's rate),
# contended (transfers between 20 accounts).
#
# Prints medians of ROUNDS (5) rounds of SECS (4) seconds. Transfers and orders get twice the time. Before that, rounds
# of WARM (10) seconds run until the nodes hardly compile any more.
# Values have 256 bytes. KEYS (20000), BASE_PORT (28000), CONFIGURATION (Release).
# For GrainDb it also prints what one operation costs all nodes, by their /metrics: flushes, Orleans' messages between
# nodes, work items of the pool, and allocated KB. These counts vary less than the rates.
# SIDES (graindb partitions postgres multiplexed redis etcd): `partitions` is graindb with 32 of them, and `multiplexed`
# is Npgsql with Multiplexing=true. BINARY: the program, by default the build that `dotnet pack` packs. BEFORE: another
# one, as the side `before`.
# Needs Debian's wrk, postgresql, redis-server, etcd-server, golang-go and golang-etcd-server-dev.
# Exit codes: 0 done, 2 wrong use, any other: something failed.
# For Linux.
set -euo pipefail
shopt -s inherit_errexit

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
built=bin/${CONFIGURATION:-Release}/net11.0
base=${BASE_PORT:-28000}
export KEYS=${KEYS:-20000}
known="get scan get:64 get:512 put put:64 put:512 lone tail spread hashed eventual transfer contended orders"
read -ra cases <<<"${*:-$known}"
read -ra sides <<<"${SIDES:-graindb partitions postgres multiplexed redis etcd}${BEFORE:+ before}"
for each in "${cases[@]}"; do
    [[ " $known " != *" $each "* ]] || continue
    sed -n '2,/^set -euo/{/^set -euo/d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}" >&2
    exit 2
done
# shellcheck source=test/Measure/compare/peers.sh
. "$repository/test/Measure/compare/peers.sh"
# shellcheck source=test/Measure/compare/loads.sh
. "$repository/test/Measure/compare/loads.sh"

for side in "${sides[@]}"; do prepare "$side"; done
echo "$(nproc) cores, $KEYS keys, medians of ${ROUNDS:=5} rounds of ${SECS:=4} s"
row() { printf '%-15s %-12s %9s %12s %10s %8s %8s %8s %9s %6s %6s\n' "$@"; }
row case side "a second" "first/this" "server us" "p50 ms" "p99 ms" flushes messages items KB
for each in "${cases[@]}"; do
    mapfile -t able < <(for side in "${sides[@]}"; do ! can_run "$side" "$each" || echo "$side"; done)
    [ "${#able[@]}" -gt 0 ] || continue
    each_round=$SECS
    [[ ! $each =~ transfer|orders ]] || each_round=$((2 * SECS))
    warm_up "${each/tail/put}" "${able[@]}"
    half_load=$(sort -n "$scratch/warm" | awk 'NR == 1 { printf "%d", $1 / 2 }')
    for round in $(seq "$ROUNDS"); do
        for side in $(rotated "$round" "${able[@]}"); do
            measure "$side" "$each" "$each_round" >>"$scratch/$each $side"
        done
    done
    for side in "${able[@]}"; do
        file="$scratch/$each $side"
        mapfile -t medians < <(for column in {2..8}; do median "$file" "$column"; done)
        row "$each" "$side" "$(median "$file" 1)" \
            "$(awk "BEGIN { printf \"%.2f\", $(median "$scratch/$each ${able[0]}" 1) / $(median "$file" 1) }")" \
            "${medians[@]}"
    done
done
