#!/usr/bin/env bash
# What an application gets from GrainDb and from PostgreSQL, through GrainDb.Client and Npgsql: three processes each on
# loopback, with TLS and a quorum, in turn in one run. The balances are checked after each round.
#
#   dotnet build -c Release && test/Measure/compare-transactions.sh [CASE...]
#
# get, scan of 10 000 orders as JSON, each written twelve times; a scan reads 100        put  overwrites such orders
# query     the 20 of those orders that one customer has, by an index that exists only if this case runs
# delegate  two gets and two puts over two ranges, among 10 000 accounts; PostgreSQL locks with FOR UPDATE
# busy      the same among 20 accounts       named  with TransactionOptions.Claim       lone  delegate, with one task
# local     delegate in one range            transfer  one round trip among 10 000      contended  among 20
# tpcb      one round trip with 10 branches, 100 tellers and a history, each in its own table or keyspace
# reread, requery, watched   a commit over two ranges, and then a scan, an indexed query or a feed that must show it
# CASE:1    that case with one task, such as put:1
#
# Prints medians of ROUNDS (3) rounds of SECS (4) seconds with 64 tasks, and what one call costs all servers: requests,
# log records, flushes, messages, allocated KB, work items of the thread pool, and microseconds of processor time.
# Before that, all cases and sides take turns for WARM (120) seconds.
# ORDERS (10000) is another number of orders, up to ten million. Puts then overwrite the orders that are read.
# BASE_PORT (28100), CONFIGURATION (Release), BINARY.
# SIDES (postgres graindb spread): `spread` has a client at each node. With BEFORE, the program of the last release:
# `before` is that with its client, `old-nodes` with today's client, and `old-client` is its client on today's nodes.
# `mixed` gives half of the tasks to each client, and prints the old one's rounds too.
# `one-name` has one name for all nodes, whose connections go to each in turn, and `resolved` adds ResolveEndpoints.
# Needs Debian's postgresql and openssl. For Linux.
# Exit codes: 0 done, 2 wrong use, any other: something failed.
set -euo pipefail
shopt -s inherit_errexit

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
built=bin/${CONFIGURATION:-Release}/net11.0
base=${BASE_PORT:-28100}
declare -A work=([delegate]="delegate many" [busy]="delegate few" [named]="named few" [lone]="delegate many"
    [transfer]="transfer many" [contended]="transfer few" [tpcb]="tpcb -" [local]="delegate whole"
    [reread]="reread reread" [requery]="requery requery" [watched]="watched watched"
    [get]="get orders" [scan]="scan orders" [query]="query orders" [put]="put drafts")
[ -z "${ORDERS:-}" ] || work[put]="put orders"
declare -A servers=([postgres]=postgres [graindb]=graindb [spread]=graindb [mixed]=graindb [old-client]=graindb
    [before]=before [old-nodes]=before [one-name]=graindb [resolved]=graindb)
declare -A port=([graindb]=$base [before]=$((base + 10))) asks answers
read -ra cases <<<"${*:-get scan query put delegate local busy named tpcb transfer contended lone}"
read -ra sides <<<"${SIDES:-postgres graindb spread}"
usage() { sed -n '2,/^set -euo/{/^set -euo/d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}" >&2 && exit 2; }
for each in "${cases[@]}"; do [ -n "${work[${each%:1}]:-}" ] || usage; done
for side in "${sides[@]}"; do [ -n "${servers[$side]:-}" ] || usage; done
[[ -n ${BEFORE:-} || ! ${sides[*]} =~ before|old|mixed ]] || usage
# shellcheck source=test/Measure/compare/peers.sh
. "$repository/test/Measure/compare/peers.sh"
# shellcheck source=test/Measure/compare/secured.sh
. "$repository/test/Measure/compare/secured.sh"

# One process runs all rounds of a client, so that its code stays compiled.
start_client() { # name directory
    local to from
    mkfifo "$scratch/$1".{in,out}
    "$2/GrainDb.Benchmarks" transaction-loads "${ORDERS:-10000}" <"$scratch/$1.in" >"$scratch/$1.out" &
    exec {to}>"$scratch/$1.in" {from}<"$scratch/$1.out"
    asks[$1]=$to answers[$1]=$from
}

start_nodes() { # servers program
    local table
    "$2" init --data "$scratch/$1"
    start_secured "$1" "$2"
    for table in many few reread requery watched; do
        ask "$1" 0 "/v1/keyspaces/$table" -X PUT --json '{"splitKeys":["k1"]}'
    done
    for table in whole accounts tellers branches history orders drafts; do
        ask "$1" 0 "/v1/keyspaces/$table" -X PUT --json '{}'
    done
}

connection() { # side
    local name=${servers[$1]} access all
    if [ "$name" = postgres ]; then
        postgres_connection
        return
    fi
    access=";Key=$(cat "$scratch/$name/admin.key");CA=$scratch/$name/ca.pem"
    all=$(urls "${port[$name]}" | sed s/http/https/g)
    [ "$1" != spread ] || all=${all//,/$access|}
    [[ $1 != one-name && $1 != resolved ]] || all=one-name:$all
    [ "$1" != resolved ] || access+=";ResolveEndpoints=true"
    echo "$all$access"
}

load() { # side work tasks seconds: prints commits, their rate, p99, the slowest, and runs for a commit
    local client=new line request
    request="${servers[$1]} $(connection "$1") $2"
    [[ ! $1 =~ before|old-client ]] || client=old
    if [ "$1" = mixed ]; then
        for client in old new; do echo "$request $((($3 + 1) / 2)) $4 shared" >&"${asks[$client]}"; done
        read -r line <&"${answers[old]}"
        echo "old client: commits, a second, p99, slowest, runs: $line" >&2
    else
        echo "$request $3 $4 alone" >&"${asks[$client]}"
    fi
    read -r line <&"${answers[$client]}"
    echo "$line"
}

counts() { # servers: HTTP requests, records, flushes, messages, KB and work items of all nodes so far
    local node
    [ "$1" != postgres ] || return 0
    for node in 0 1 2; do ask "$1" $node /metrics; done | awk '
        { sub(/\{.*\}/, ""); sum[$1] += $2 }
        END {
            printf "%.0f %.0f %.0f %.0f %.0f %.0f\n", sum["http_server_request_duration_seconds_count"],
                sum["graindb_wal_batch_size_sum"], sum["graindb_wal_fsync_duration_seconds_count"],
                sum["orleans_messaging_sent_messages_size_bytes_count"],
                sum["dotnet_gc_heap_total_allocated_bytes_total"] / 1000,
                sum["dotnet_thread_pool_work_item_count_total"]
        }'
}

# The old client names no keys, and two clients cannot check each other's deposits. The reads after a commit compare
# releases of GrainDb.
can_run() { [[ ! ${2%:1}/$1 =~ named/(before|old-client|mixed)|tpcb/mixed|(reread|requery|watched)/postgres ]]; }

# A lone task takes other paths than bundles do, so it must also warm them up alone.
tasks_of() { if [[ $1 =~ ^(lone|reread|requery|watched)$|:1 ]]; then echo 1; else echo 64; fi; } # case

measure() { # side case seconds
    local first line began ended
    first=$(counts "${servers[$1]}")
    began=$(microseconds "${servers[$1]}")
    line=$(load "$1" "${work[${2%:1}]}" "$(tasks_of "$2")" "$3")
    ended=$(microseconds "${servers[$1]}")
    echo "$line $first $(counts "${servers[$1]}")" | awk -v used=$((ended - began)) '{
        printf "%s %s %s %s", $2, $3, $4, $5
        for (i = 6; i <= 11; i++) printf " %s", (NF > 5 ? sprintf("%.1f", ($(i + 6) - $i) / $1) : "-")
        printf " %.0f\n", used / $1
    }'
}

start_client new "$repository/test/Tools/Benchmarks/$built"
if [ -n "${BEFORE:-}" ]; then
    cp -r "$repository/test/Tools/Benchmarks/$built" "$scratch/client"
    rm "$scratch/client/GrainDb.Client.dll"
    GRAINDB_CLIENT=$(dirname "$BEFORE")/GrainDb.Client.dll start_client old "$scratch/client"
fi
mapfile -t started < <(for side in "${sides[@]}"; do echo "${servers[$side]}"; done | sort -u)
for name in "${started[@]}"; do
    case $name in
        postgres) start_postgres_with_tls $((base + 20)) 1GB ;;
        before) start_nodes before "$BEFORE" ;;
        graindb) start_nodes graindb "${BINARY:-$repository/src/Silo/$built/graindb}" ;;
    esac
    load "$name" "fill -" 1 0
    [[ ! " ${cases[*]}" =~ \ query ]] || load "$name" "index orders" 1 0
    [ "$name" != postgres ] || sql -c 'VACUUM ANALYZE'
done >/dev/null
for ((warm = SECONDS + ${WARM:-120}; SECONDS < warm; )); do
    for each in "${cases[@]}"; do
        for side in "${sides[@]}"; do
            seconds=5
            [ "$side" != postgres ] || seconds=1
            ! can_run "$side" "$each" || load "$side" "${work[${each%:1}]}" "$(tasks_of "$each")" $seconds
        done
    done
done >/dev/null

row() { printf '%-11s %-11s %8s %10s %7s %7s %5s %8s %7s %7s %8s %6s %6s %6s\n' "$@"; }
echo "$(nproc) cores, medians of ${ROUNDS:=3} rounds of ${SECS:=4} s"
row case side "a second" this/first "p99 ms" slowest runs requests records flushes messages KB items "cpu us"
for each in "${cases[@]}"; do
    mapfile -t able < <(for side in "${sides[@]}"; do ! can_run "$side" "$each" || echo "$side"; done)
    for round in $(seq "$ROUNDS"); do
        for side in $(rotated "$round" "${able[@]}"); do measure "$side" "$each" "$SECS" >>"$scratch/$each $side"; done
    done
    for side in "${able[@]}"; do
        mapfile -t medians < <(for column in {1..11}; do median "$scratch/$each $side" "$column"; done)
        row "$each" "$side" "${medians[0]}" \
            "$(awk "BEGIN { printf \"%.2f\", ${medians[0]} / $(median "$scratch/$each ${able[0]}" 1) }")" \
            "${medians[@]:1}"
    done
done
