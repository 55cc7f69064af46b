#!/usr/bin/env bash
# WriteStateAsync and ReadStateAsync of one grain class on GrainDb, on PostgreSQL and on Redis, in turn in one run.
#
#   dotnet build -c Release && test/Measure/compare-providers.sh ORLEANS/src/AdoNet
#
# The argument is the folder with Orleans' SQL files, which its package lacks. Each database has three processes, and
# one silo with 64 callers and 10 048 grains. The side `own` is three silos that hold the nodes and share the callers.
# The work `bare` is TryUpdateAsync without grains. Prints medians of ROUNDS (5) rounds of SECS (4) seconds, after WARM
# (20) seconds. SIZES (256 16384), SIDES (postgres graindb own redis), BASE_PORT (28800), CONFIGURATION (Release).
# The Redis provider waits for no replica. Only `own` has TLS between its nodes.
#
#   EVENTS='10 100000' test/Measure/compare-providers.sh ORLEANS/src/AdoNet
#
# measures instead how fast one caller appends to a JournaledGrain that has so many events. PostgreSQL and Redis have
# Orleans' LogStorage. The defaults are then 3 rounds of 2 seconds after 4, and no side `redis`.
#
# Needs Debian's postgresql and redis-server. Exit codes: 0 done, 2 wrong use, any other: something failed.
# For Linux.
set -euo pipefail

if [ $# != 1 ] || [ ! -d "$1" ]; then
    sed -n '2,/^set -euo/{/^set -euo/d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}" >&2
    exit 2
fi
repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
graindb=$repository/src/Silo/bin/${CONFIGURATION:-Release}/net11.0/graindb
app=$repository/test/Tools/OrleansApp/bin/${CONFIGURATION:-Release}/net11.0/GrainDb.OrleansApp
base=${BASE_PORT:-28800}
[ -z "${EVENTS:-}" ] || : "${SIDES:=postgres graindb own}" "${ROUNDS:=3}" "${SECS:=2}" "${WARM:=4}"
read -ra sides <<<"${SIDES:-postgres graindb own redis}"
# shellcheck source=test/Measure/compare/peers.sh
. "$repository/test/Measure/compare/peers.sh"

declare -A silos
port=$((base + 20))
start_silo() { # side settings...
    port=$((port + 2))
    start "$1-silo" "$app" "ContentRoot=${app%/*}" "Provider=$1" "Urls=http://127.0.0.1:$port" \
        SiloPort=$((port + 1)) ${EVENTS:+"Events=true"} "${@:2}"
    await curl -fs "http://127.0.0.1:$port/ready"
    silos[$1]+=" http://127.0.0.1:$port"
}
is_replicated() { "$graindb" status --endpoint "http://127.0.0.1:$((base + 15))" | grep '^healthy: 3 of 3'; }

for side in "${sides[@]}"; do
    case $side in
        graindb)
            start_graindb graindb "$graindb" "$base"
            start_silo graindb "Connection=$(urls "$base")"
            ;;
        postgres)
            start_postgres $((base + 6)) 1GB
            for part in Main Persistence; do sql -f "$(find "$1" -name "PostgreSQL-$part.sql" -print -quit)"; done
            tuning="Max Auto Prepare=10;No Reset On Close=true"
            start_silo postgres "Connection=Host=127.0.0.1;Port=$postgres_port;Username=postgres;$tuning"
            ;;
        redis)
            start_redis $((base + 9))
            start_silo redis "Connection=127.0.0.1:$((base + 9))"
            ;;
        own)
            "$graindb" init --data "$scratch/own0" >/dev/null
            for node in 0 1 2; do
                start_silo own "Node=n$node" "DataDirectory=$scratch/own$node" ClusterPort=$((base + 12 + node)) \
                    HttpPort=$((base + 15 + node)) "Join:0=127.0.0.1:$((base + 12))" \
                    "TokenFile=$scratch/own0/join.token"
            done
            await is_replicated
            ;;
        *) echo "compare-providers: there is no side $side" >&2 && exit 2 ;;
    esac
done

drive() { # side work [seconds]: prints calls a second, and microseconds of silos and of servers for each
    local each number requests=() silo server
    read -ra each <<<"${silos[$1]}"
    for number in "${!each[@]}"; do
        requests+=("${each[number]}/load/$2?bytes=$bytes&callers=$(((64 + number) / ${#each[@]}))${3:+&seconds=$3}")
    done
    silo=$(microseconds "$1-silo") server=$(microseconds "$1")
    curl --fail --no-progress-meter --parallel --parallel-immediate -X POST "${requests[@]}" >"$scratch/report" ||
        { tail -n 3 "$scratch/$1-silo.log" >&2; exit 1; }
    awk -v silo=$(($(microseconds "$1-silo") - silo)) -v server=$(($(microseconds "$1") - server)) '
        { calls += $1; rate += $2 } END { printf "%d %d %d\n", rate, silo / calls, server / calls }' "$scratch/report"
}

append() { # side events seconds: prints appends a second at the side's first silo
    local silo
    read -r silo _ <<<"${silos[$1]}"
    curl --fail --no-progress-meter -X POST "$silo/appends?events=$2&seconds=$3" ||
        { tail -n 3 "$scratch/$1-silo.log" >&2; exit 1; }
}

if [ -n "${EVENTS:-}" ]; then
    cases=()
    for events in $EVENTS; do cases+=("${sides[@]/%/ $events}"); done
    for each in "${cases[@]}"; do append "${each% *}" "${each#* }" "$WARM" >/dev/null; done
    [ -z "${silos[postgres]:-}" ] || sql -c 'VACUUM ANALYZE'
    for round in $(seq "$ROUNDS"); do
        mapfile -t turns < <(rotated "$round" "${cases[@]}")
        for each in "${turns[@]}"; do append "${each% *}" "${each#* }" "$SECS" >>"$scratch/$each"; done
    done
    echo "side events: appends a second (in each round)"
    for each in "${cases[@]}"; do echo "$each: $(median "$scratch/$each" 1) ($(xargs <"$scratch/$each"))"; done
    exit
fi

echo "bytes side work: a second, silo µs, server µs, ratio to ${sides[0]}"
warm=${WARM:-20}
for bytes in ${SIZES:-256 16384}; do
    for side in "${sides[@]}"; do drive "$side" write >/dev/null; done
    [ -z "${silos[postgres]:-}" ] || sql -c 'VACUUM ANALYZE'
    for work in write read; do
        cases=("${sides[@]/%/ $work}")
        [ $work = read ] || [ -z "${silos[graindb]:-}" ] || cases+=("graindb bare")
        for each in "${cases[@]}"; do drive "${each% *}" "${each#* }" "$warm" >/dev/null; done
        for round in $(seq "${ROUNDS:-5}"); do
            mapfile -t turns < <(rotated "$round" "${cases[@]}")
            for each in "${turns[@]}"; do drive "${each% *}" "${each#* }" "${SECS:-4}" >>"$scratch/$bytes $each"; done
        done
        for each in "${cases[@]}"; do
            file="$scratch/$bytes $each"
            echo "$bytes $each: $(median "$file" 1), $(median "$file" 2), $(median "$file" 3)," \
                "$(awk "BEGIN { printf \"%.2f\", $(median "$file" 1) / $(median "$scratch/$bytes ${cases[0]}" 1) }")"
        done
    done
    warm=2 # the code is compiled by now
done
