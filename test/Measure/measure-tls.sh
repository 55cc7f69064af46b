#!/usr/bin/env bash
# What TLS and API keys cost: puts and gets of 64 clients, on a closed and on an open cluster of three processes, in
# turn.
#
#   BINARY=src/Silo/bin/Debug/net11.0/graindb test/Measure/measure-tls.sh
#
# The closed cluster has its own membership, TLS between nodes, HTTPS and keys. The open one has a directory for its
# membership, and none of that. The keys are in one range, and clients ask its leader. Each load runs in rounds of
# WARM (10) seconds until the nodes hardly compile any more. Then come ROUNDS (3) rounds of SECS (5) seconds, whose
# medians it prints. Each round opens new connections. BASE_PORT (28600).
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

# shellcheck source=test/Measure/compare/peers.sh
. "$repository/test/Measure/compare/peers.sh"
declare -A first=([open]=$base [closed]=$((base + 40))) scheme=([open]=http [closed]=https)

url() { echo "${scheme[$1]}://127.0.0.1:$((first[$1] + ${2:-1}))"; }
start_node() { # side number options...
    local port=$((first[$1] + $2))
    start "$1" "$BINARY" --node "node$2" --data "$scratch/$1" --http "$(url "$1" "$2")" \
        --silo-port $((port + 10)) --gateway-port $((port + 20)) "${@:3}"
}
ask() { curl -fsS --cacert "$scratch/closed/ca.pem" -H "$authorization" "$@"; }
is_balanced() { [[ $(ask "$(url closed)/v1/operations") == *'"kind":"rebalance","node":null,"state":"done"'* ]]; }
drive() { # side work seconds: prints requests a second, and microseconds of the servers for each
    local leader before result
    leader=$(ask -o /dev/null -D - "$(url "$1")/v1/kv/default?limit=1" | grep -oP 'node=node\K\d')
    before=$(microseconds "$1")
    result=$(WORK=$2 wrk -t1 -c64 -d"$3s" --timeout 10s -s "$LUA/graindb.lua" -H "$authorization" \
        "$(url "$1" "$leader")" | grep '^rate=')
    [[ $result == *errors=0 ]] || fail "$1 $2: $result"
    result=${result#rate=}
    echo "${result%% *} $((($(microseconds "$1") - before) / $3 / ${result%% *}))"
}
warm_round() { drive "$2" "$1" "${WARM:-10}"; }
metrics_of() { ask "$(url "$1" 1)/metrics" "$(url "$1" 2)/metrics" "$(url "$1" 3)/metrics"; }

"$BINARY" init --data "$scratch/closed" >/dev/null
authorization="Authorization: Bearer $(cat "$scratch/closed/admin.key")"
for number in 1 2 3; do
    start_node open $number --membership "file:$scratch/open/cluster" --bootstrap node1,node2,node3
    start_node closed $number --auth keys --cluster-port $((first[closed] + 30 + number)) \
        --join "127.0.0.1:$((first[closed] + 31))" --token-file "$scratch/closed/join.token"
done
await ask "$(url open)/health/ready"
await is_balanced

for side in open closed; do
    ask -X PUT -d x "$(url $side)/v1/kv/default/k[00000000-$(printf %08d $((KEYS - 1)))]" >/dev/null
done
for work in put get; do
    warm_up $work open closed
    for _ in $(seq "${ROUNDS:-3}"); do
        for side in open closed; do drive $side $work "${SECS:-5}" >>"$scratch/$side-$work"; done
    done
    for side in open closed; do
        figures=$scratch/$side-$work
        echo "$work, $side: $(median "$figures" 1) a second, $(median "$figures" 2) server µs"
    done
done
