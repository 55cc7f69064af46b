#!/usr/bin/env bash
# Queries and indexes beside PostgreSQL with jsonb: three processes each on loopback, in turn in one run.
#
#   dotnet build -c Release && test/Measure/compare-queries.sh
#
# The keyspace `large` has KEYS (1000000) orders of about 150 bytes, and `small` a tenth of them. Each customer has 20.
# Prints medians of ROUNDS (5) rounds of SECS (4) seconds, after WARM (15) seconds. BASE_PORT (28000), and
# CONFIGURATION (Release) or BINARY. Needs Linux, and Debian's wrk, jq and postgresql.
set -euo pipefail
shopt -s inherit_errexit

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
program=${BINARY:-$repository/src/Silo/bin/${CONFIGURATION:-Release}/net11.0/graindb}
base=${BASE_PORT:-28000}
declare -A size=([large]=${KEYS:-1000000} [small]=$((${KEYS:-1000000} / 10)))
# shellcheck source=test/Measure/compare/peers.sh
. "$repository/test/Measure/compare/peers.sh"

ask() { curl -fsS "http://127.0.0.1:$base/v1/$1" "${@:2}"; }
since() { awk "BEGIN { printf \"%.3f\", $EPOCHREALTIME - $1 }"; }
is_ready() { ask "keyspaces/$1/indexes/customers" | jq -e '.state == "ready" and .lagMs < 500'; }
peak() { for id in ${group[graindb]}; do awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/$id/status"; done | xargs; }

leader() { # keyspace: an idle range has none, so this reads first
    ask "kv/$1?limit=1" >/dev/null
    ask "ranges?keyspace=$1" | jq -r "\"http://127.0.0.1:\($base + (.ranges[0].leader[1:] | tonumber))\""
}

orders() { # number: as SQL
    echo "SELECT 'o/' || lpad(i::text, 7, '0') AS key, jsonb_build_object('customer', 'c' || i * 7919 % ($1 / 20),
        'total', i * 31 % 100000, 'paid', i % 3 = 0, 'placed', '2030-01-31T12:00:00Z',
        'note', repeat(md5(i::text), 2)) AS json FROM generate_series(1, $1::bigint) i"
}

build() { # keyspace
    local began=$EPOCHREALTIME before
    before=$(peak)
    ask "keyspaces/$1/indexes/customers" -X PUT --json '{"prefix":"o/","fields":[{"path":"$.customer"}]}' >/dev/null
    await is_ready "$1"
    echo "build of $1: $(since "$began") s; the nodes' peak MiB go from $before to $(peak)"
}

# Each load takes its seconds last, and prints: operations a second, p50 and p99 in ms, and errors.
load() { # work keyspace connections seconds
    WORK=$1 KEYSPACE=$2 KEYS=${size[$2]} wrk -t1 -c"$3" -d"$4s" --timeout 10s \
        -s "$repository/test/Measure/compare/queries.lua" "$(leader "$2")" | tail -n 1
}

postgres() { # file connections seconds
    pgbench -n -h 127.0.0.1 -p "$postgres_port" -U postgres -M prepared -c "$2" -T "$3" -f "$scratch/$1" postgres |
        awk '/^number of failed/ { failed = $5 } /^tps/ { printf "%.2f - - %d\n", $3, failed }'
}

filter() { # seconds: one client reads all pages. The time is that of its requests, without the starts of curl
    local url cursor answer passes=0 until=$((SECONDS + $1))
    url=$(leader large)/v1/query/large
    while [ $SECONDS -lt $until ]; do
        cursor=''
        while answer=$(curl -fsS "$url" -w ' %{time_total}' --json "{$cursor"'"where":{"path":"$.total","lt":2}}'); do
            echo "$((passes + 1)) ${answer##* }"
            [[ $answer =~ \"cursor\":\"[^\"]*\", ]] || break
            cursor=${BASH_REMATCH[0]}
        done
        [[ $answer == *examined* ]]
        passes=$((passes + 1))
    done | awk '{ time += $2 } END { printf "%.2f - - 0\n", $1 / time }'
}

indexed_puts() { # seconds: the time until the index has them all counts too
    local result ended
    result=$(load put large 64 "$1") ended=$EPOCHREALTIME
    ask query/large -H 'GrainDb-Timeout: 60s' --json '{"prefix":"o/","limit":1,"orderBy":{"path":"$.customer"}}' \
        >/dev/null
    awk "{ \$1 = int(\$1 * $1 / ($1 + $(since "$ended"))); print }" <<<"$result"
}

query_under_puts() { # their connections, seconds
    load put large "$1" "$2" >/dev/null &
    load query large 1 "$2"
    wait $!
}

compare() { # loads...
    local each round words
    for round in $(seq 0 "${ROUNDS:-5}"); do
        while read -ra words <&3; do
            if [ "$round" -gt 0 ]; then
                "${words[@]}" "${SECS:-4}" >>"$scratch/result ${words[*]}"
            elif [[ ${words[*]} =~ ^(filter|indexed_puts|load.*64|load.*small.1)$ ]]; then # their leaders can differ
                "${words[@]}" "${WARM:-15}" >/dev/null
            fi
        done 3< <(rotated "$round" "$@")
    done
    for each in "$@"; do
        ! grep -v ' 0$' "$scratch/result $each" || { echo "compare-queries: $each had errors" >&2; exit 1; }
        mapfile -t words < <(for column in 1 2 3; do median "$scratch/result $each" $column; done)
        printf '%-24s %9s a second, p50 %6s ms, p99 %6s ms\n' "$each" "${words[@]}"
    done
}

start_graindb graindb "$program" "$base"
start_postgres $((base + 10)) 1GB
size[plain]=${size[large]}
for keyspace in small large plain; do
    ask "keyspaces/$keyspace" -X PUT --json '{}' >/dev/null
    sql -c "SELECT replace(to_json(o)::text, ' ', '') FROM ($(orders "${size[$keyspace]}")) o" >"$scratch/orders.jsonl"
    "$program" import "$scratch/orders.jsonl" -k $keyspace --endpoint "$(leader $keyspace)" >&2
done
sql -c "CREATE TABLE orders AS $(orders "${size[large]}")" -c "CREATE INDEX ON orders ((json ->> 'customer'))" \
    -c 'VACUUM ANALYZE orders'
echo "SELECT * FROM orders WHERE (json -> 'total')::numeric < 2" >"$scratch/filter"
printf '%s\n' "\set n random(0, ${size[large]} / 20 - 1)" \
    "SELECT * FROM orders WHERE json ->> 'customer' = 'c' || :n" >"$scratch/query"

sql -c "CREATE TABLE small AS $(orders "${size[small]}")" -c 'VACUUM ANALYZE small'
echo "SELECT * FROM small ORDER BY (json -> 'total')::numeric DESC LIMIT 20" >"$scratch/order"
echo "SELECT json ->> 'paid', count(*), sum((json -> 'total')::numeric) FROM small GROUP BY 1" >"$scratch/sums"

echo "$(nproc) cores, ${size[large]} keys"
compare filter 'postgres filter 1'
compare 'load order small 1' 'postgres order 1' 'load sums small 1' 'postgres sums 1'
build plain && ask keyspaces/plain/indexes/customers -X DELETE # warms the code
build small
build large
compare 'load query large 64' 'load query small 64' 'postgres query 64' 'load query large 1' 'postgres query 1'
compare indexed_puts 'load put plain 64' 'query_under_puts 4' 'query_under_puts 64'
