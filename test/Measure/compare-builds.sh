#!/usr/bin/env bash
# Whether a change costs speed: puts, gets, scans and transfers of 64 clients, on a cluster of each of two builds, in
# turn.
#
#   test/Measure/compare-builds.sh /tmp/before/src/Silo/bin/Release/net10.0/graindb src/Silo/bin/Release/net10.0/graindb
#
# Each cluster has three processes, and clients ask all of them. Prints medians of ROUNDS (5) rounds of SECS (4)
# seconds, after WARM (15) seconds, and the slowest and the fastest round. WORKS names the workloads. BASE_PORT (28700).
# KEYS (20000) are filled first; a workload such as get:1000 draws from another number. AFTER_MEGABYTES is the memory
# budget of each node of the second cluster.
# Needs a Release build of the load tool. Exit codes: 0 done, 1 a request failed, 2 wrong use.
# For Linux.
set -euo pipefail

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
loadtool=$repository/test/Tools/LoadTool/bin/Release/net10.0/loadtool
base=${BASE_PORT:-28700}
keys=${KEYS:-20000}

if [ $# != 2 ]; then
    sed -n '2,/^set -euo/{/^set -euo/d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}" >&2
    exit 2
fi

scratch=$(mktemp -d)
declare -A binary=([before]=$1 [after]=$2) first=([before]=$base [after]=$((base + 40)))
declare -A budget=([before]="" [after]=${AFTER_MEGABYTES:+GrainDb__MemoryMegabytes=$AFTER_MEGABYTES})
cluster() { # side command
    GRAINDB_BINARY=${binary[$1]} GRAINDB_DATA=$scratch/$1 GRAINDB_HTTP_BASE=${first[$1]} \
        GRAINDB_SILO_BASE=$((first[$1] + 10)) GRAINDB_GATEWAY_BASE=$((first[$1] + 20)) \
        env ${budget[$1]:+"${budget[$1]}"} "$repository/deploy/local-cluster.sh" "$2" >/dev/null
}
trap 'cluster before down || true; cluster after down || true; rm -rf "$scratch"' EXIT
trap 'exit 1' INT TERM

urls() { seq -s , -f 'http://127.0.0.1:%g' $((first[$1] + 1)) $((first[$1] + 3)); }
figure() { sed -n "s/^ *\"$1\": *\([0-9]*\).*/\1/p" "$scratch/report"; }
drive() { # side work seconds: prints operations a second, and microseconds of the servers for each
    local work drawn
    IFS=: read -r work drawn <<<"$2"
    "$loadtool" run --endpoints "$(urls "$1")" --workload "$work" --keys "${drawn:-$keys}" \
        --warmup 1s --duration "$3s" --json "$scratch/report" \
        --server-pid "$(cut -d ' ' -f 1 "$scratch/$1"/run/*.pid | paste -s -d ,)" >/dev/null
    grep -q '"errors": *{}' "$scratch/report" ||
        { echo "compare-builds: $1 $2: $(grep -A 3 '"errors"' "$scratch/report")" >&2; exit 1; }
    echo "$(figure operationsPerSecond) $(figure serverMicrosecondsPerOperation)"
}
spread() {
    cut -d ' ' -f "$2" "$scratch/$1" | sort -n |
        awk '{ value[NR] = $1 } END { print value[int((NR + 1) / 2)] " (" value[1] " to " value[NR] ")" }'
}

for side in before after; do
    cluster $side up
    "$loadtool" fill --endpoints "$(urls $side)" --keys "$keys" --clients 4 --batch 500 >/dev/null
done
for work in ${WORKS:-get scan put transfer}; do
    for side in before after; do drive $side "$work" "${WARM:-15}" >/dev/null; done
    for _ in $(seq "${ROUNDS:-5}"); do
        for side in before after; do drive $side "$work" "${SECS:-4}" >>"$scratch/$side-$work"; done
    done
    for side in before after; do
        echo "$work, $side: $(spread "$side-$work" 1) a second, $(spread "$side-$work" 2) server µs"
    done
done
