#!/usr/bin/env bash
# What TLS and API keys cost: puts and gets of 64 clients, on a closed and on an open cluster of three processes, in
# turn.
#
#   BINARY=src/Silo/bin/Debug/net10.0/graindb test/Measure/measure-tls.sh
#
# The closed cluster has its own membership, TLS between nodes, HTTPS and keys. The open one has a directory for its
# membership, and none of that. Clients ask the first node, which leads a third of the keys. Prints medians of ROUNDS
# (3) rounds of SECS (5) seconds, after WARM (15) seconds. BASE_PORT (28600).
# Needs wrk. Exit codes: 0 done, 1 a request failed, 2 wrong use.
# For Linux.
set -euo pipefail

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
base=${BASE_PORT:-28600}
export LUA=$repository/test/Measure/compare KEYS=1000

if [ $# != 0 ] || [ -z "${BINARY:-}" ]; then
    sed -n '2,/^set -euo/{/^set -euo/d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}" >&2
    exit 2
fi
fail() { printf 'measure-tls: %s\n' "$*" >&2; exit 1; }

scratch=$(mktemp -d)
declare -A pids=([open]="" [closed]="") first=([open]=$base [closed]=$((base + 40))) scheme=([open]=http [closed]=https)
# shellcheck disable=SC2086 # lists of process ids
trap 'kill ${pids[*]} 2>/dev/null || true; wait; rm -rf "$scratch"' EXIT
trap 'exit 1' INT TERM

url() { echo "${scheme[$1]}://127.0.0.1:$((first[$1] + ${2:-1}))"; }
start() { # side number options...
    local side=$1 number=$2 port=$((first[$1] + $2))
    shift 2
    "$BINARY" --node "node$number" --data "$scratch/$side" --http "$(url "$side" "$number")" \
        --silo-port $((port + 10)) --gateway-port $((port + 20)) "$@" \
        >>"$scratch/$side.log" 2>&1 &
    pids[$side]+=" $!"
}
ticks() {
    local pid; for pid in ${pids[$1]}; do cat "/proc/$pid/stat"; done | awk '{ sum += $14 + $15 } END { print sum }'
}
ask() { curl -sf --cacert "$scratch/closed/ca.pem" -H "$authorization" "$@"; }
drive() { # side work seconds: prints requests a second, and microseconds of the servers for each
    local before result
    before=$(ticks "$1")
    result=$(WORK=$2 wrk -t1 -c64 -d"$3s" --timeout 10s -s "$LUA/graindb.lua" -H "$authorization" \
        "$(url "$1")" | grep '^rate=')
    [[ $result == *errors=0 ]] || fail "$1 $2: $result"
    result=${result#rate=}
    echo "${result%% *} $((($(ticks "$1") - before) * 1000000 / $(getconf CLK_TCK) / $3 / ${result%% *}))"
}
median() {
    cut -d ' ' -f "$2" "$scratch/$1" | sort -n | awk '{ value[NR] = $1 } END { print value[int((NR + 1) / 2)] }'
}

"$BINARY" init --data "$scratch/closed" >/dev/null
authorization="Authorization: Bearer $(cat "$scratch/closed/admin.key")"
for number in 1 2 3; do
    start open $number --membership "file:$scratch/open/cluster" --bootstrap node1,node2,node3
    start closed $number --auth keys --cluster-port $((first[closed] + 30 + number)) \
        --join "127.0.0.1:$((first[closed] + 31))" --token-file "$scratch/closed/join.token"
done
until ask "$(url open)/health/ready" >/dev/null &&
    ask "$(url closed)/v1/operations" | grep -q '"kind":"rebalance","node":null,"state":"done"'; do
    [ $SECONDS -lt 180 ] || fail "the clusters did not start: $(tail -n 3 "$scratch"/*.log)"
    sleep 1
done

for side in open closed; do
    ask -X PUT -d x "$(url $side)/v1/kv/default/k[00000000-$(printf %08d $((KEYS - 1)))]" >/dev/null
done
for work in put get; do
    for side in open closed; do drive $side $work "${WARM:-15}" >/dev/null; done
    for _ in $(seq "${ROUNDS:-3}"); do
        for side in open closed; do drive $side $work "${SECS:-5}" >>"$scratch/$side-$work"; done
    done
    for side in open closed; do
        echo "$work, $side: $(median $side-$work 1) a second, $(median $side-$work 2) server µs"
    done
done
