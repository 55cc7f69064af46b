# shellcheck shell=bash disable=SC2153,SC2154 # compare-peers.sh and peers.sh set the variables
# For compare-peers.sh: fills each side, and puts a load on it. A load prints `rate=… p50=… p99=… errors=…`.

loadtool=$repository/test/Tools/LoadTool/$built/loadtool
accounts=1000
declare -A port=([graindb]=$base [before]=$((base + 6)) [etcd]=$((base + 12)) [redis]=$((base + 18)))
declare -A program=([graindb]=${BINARY:-$repository/src/Silo/$built/graindb} [before]=${BEFORE:-})

# One process runs all rounds of the .NET clients, so that its code stays compiled.
coproc dotnet { exec "$repository/test/Tools/Benchmarks/$built/GrainDb.Benchmarks" peer-loads "$KEYS"; }

is_graindb() { [ -n "${program[$1]:-}" ]; }

can_run() { # side case
    case $1 in
        partitions) [[ $2 =~ ^(spread|put:512)$ ]] ;;
        multiplexed) [[ $2 = *:* ]] ;;
        etcd) [[ $2 =~ ^(get|scan|put|transfer)$ ]] ;;
        postgres | redis) [[ $2 =~ ^(get|scan|put|transfer) ]] ;;
    esac
}

create_keyspace() { # side name settings
    curl -fsS -X PUT --json "$3" "http://127.0.0.1:${port[$1]}/v1/keyspaces/$2"
}

prepare() { # side
    if [[ $1 =~ etcd|redis && ! -e $scratch/client ]]; then
        GO111MODULE=off GOPATH=/usr/share/gocode env -C "$repository/test/Measure/compare/client" \
            go build -o "$scratch/client"
    fi
    case $1 in
        graindb | before)
            start_graindb "$1" "${program[$1]}" "${port[$1]}"
            load_loadtool "$(urls "${port[$1]}")" transfer 1 # creates the keyspace of the accounts
            load_dotnet "$1" fill 64 0
            create_keyspace "$1" partitions '{"partitioning":"hash","partitions":32}'
            create_keyspace "$1" eventual '{"family":"eventual"}'
            ;;
        partitions) ;; # a keyspace of the side graindb
        postgres | multiplexed)
            [ -z "${postgres_port:-}" ] || return 0
            start_postgres $((base + 21)) 1GB
            sql -c 'CREATE TABLE kv (k text PRIMARY KEY, v bytea NOT NULL)' \
                -c 'CREATE TABLE accounts (id int PRIMARY KEY, balance bigint CHECK (balance >= 0))' \
                -c "INSERT INTO accounts SELECT generate_series(0, $accounts - 1), 1000000"
            load_dotnet postgres fill 64 0
            sql -c 'CLUSTER kv USING kv_pkey' -c 'VACUUM ANALYZE'
            ;;
        redis)
            start_redis "${port[redis]}"
            load_dotnet redis fill 64 0
            ;;
        etcd)
            start_etcd "${port[etcd]}"
            "$scratch/client" -endpoints "$(etcd_leader)" -work fill -keys "$KEYS"
            ;;
        *) echo "compare-peers: there is no side $1" >&2 && exit 2 ;;
    esac >/dev/null
}

leader() { # side keyspace: of its first range
    local node
    node=$(curl -fsS -o /dev/null -D - "http://127.0.0.1:${port[$1]}/v1/kv/$2?limit=1" | grep -oP 'node=n\K\d')
    echo "http://127.0.0.1:$((port[$1] + node))"
}

etcd_leader() {
    local url
    for url in $(urls "${port[etcd]}" | tr , ' '); do
        [[ $(curl -fsS "$url/metrics") != *"etcd_server_is_leader 1"* ]] || echo "$url"
    done
}

load_dotnet() { # side work tasks seconds
    local client=$1 connection line
    case $1 in
        redis) connection=127.0.0.1:${port[redis]} ;;
        postgres | multiplexed)
            client=postgres connection="Host=127.0.0.1;Port=$postgres_port;Username=postgres"
            connection+=";MaxAutoPrepare=10;NoResetOnClose=true;MaxPoolSize=64"
            [ "$1" = postgres ] || connection+=";Multiplexing=true"
            ;;
        *) client=graindb connection=$(urls "${port[$1]}") ;;
    esac
    echo "$client $connection ${*:2}" >&"${dotnet[1]}"
    read -r line <&"${dotnet[0]}"
    echo "$line"
}

# Each round starts the load tool anew. It must not compile its methods again while it measures.
load_loadtool() { # urls work seconds options...
    DOTNET_TieredCompilation=0 \
        "$loadtool" run --endpoints "$1" --workload "$2" --duration "$3s" --warmup 1s --keys "$KEYS" "${@:4}" |
        awk -v work="$2" '$1 == work { print "rate=" $2, "p50=" $6, "p99=" $8, "errors=" $5, "warmup=1" }'
}

load_wrk() { # side work connections seconds
    WORK=$2 wrk -t1 -c"$3" -d"$4s" --timeout 10s -s "$repository/test/Measure/compare/graindb.lua" \
        "$(leader "$1" default)" | grep '^rate='
}

load() { # side case seconds
    local keys=$KEYS
    [ "$2" != transfer ] || keys=$accounts
    case $1/$2 in
        partitions/spread) load graindb hashed "$3" ;;
        partitions/*) load_dotnet graindb partitions "${2#*:}" "$3" ;;
        */*:*) load_dotnet "$1" "${2%:*}" "${2#*:}" "$3" ;;
        postgres/*)
            PGOPTIONS='-c enable_seqscan=off -c enable_bitmapscan=off' pgbench -n -h 127.0.0.1 -p "$postgres_port" \
                -U postgres -M prepared -c 64 -T "$3" -D keys="$keys" \
                -f "$repository/test/Measure/compare/$2.sql" postgres |
                awk '/^number of failed/ { failed = $5 } /^tps/ { print "rate=" $3, "p50=- p99=- errors=" failed }'
            ;;
        redis/*)
            "$scratch/client" -protocol redis -endpoints "127.0.0.1:${port[redis]}" -work "$2" -seconds "$3" \
                -keys "$keys"
            ;;
        etcd/*) "$scratch/client" -endpoints "$(etcd_leader)" -work "$2" -seconds "$3" -keys "$keys" ;;
        */transfer) load_loadtool "$(leader "$1" transfer)" transfer "$3" ;;
        */contended) load_loadtool "$(leader "$1" transfer)" transfer "$3" --accounts 20 --keyspace contended ;;
        */tail) load_loadtool "$(leader "$1" default)" put "$3" --rate "$half_load" ;;
        */spread) load_loadtool "$(urls "${port[$1]}")" put "$3" ;;
        */hashed) load_loadtool "$(urls "${port[$1]}")" put "$3" --keyspace partitions ;;
        */eventual)
            # Each put adds a sibling. With the same keys the faster side would get larger states, and then refusals.
            KEYS=$((50 * KEYS)) load_loadtool "$(urls "${port[$1]}")" put "$3" --keyspace eventual \
                --consistency quorum --seed "$RANDOM"
            ;;
        */orders)
            "$loadtool" orders --endpoints "$(urls "${port[$1]}")" --duration "$3s" --warmup 0s --mix good | awk '
                /per second/ { rate = $(NF - 2) }
                /^start to end/ { print "rate=" rate, "p50=" $5, "p99=" $11, "errors=0" }'
            ;;
        */lone) load_wrk "$1" put 1 "$3" ;;
        *) load_wrk "$1" "$2" 64 "$3" ;;
    esac
}

counts() { # side: flushes, messages, work items and KB of all nodes so far; nothing for another database
    is_graindb "$1" || return 0
    curl -fsS "http://127.0.0.1:[${port[$1]}-$((port[$1] + 2))]/metrics" | awk '
        { sub(/\{.*\}/, ""); sum[$1] += $2 }
        END {
            printf "%.0f %.0f %.0f %.0f\n", sum["graindb_wal_fsync_duration_seconds_count"],
                sum["orleans_messaging_sent_messages_size_bytes_count"],
                sum["dotnet_thread_pool_work_item_count_total"],
                sum["dotnet_gc_heap_total_allocated_bytes_total"] / 1000
        }'
}

measure() { # side case seconds: prints operations a second, the servers' microseconds for each, p50, p99 and the counts
    local servers=${1/multiplexed/postgres} before used first last
    servers=${servers/partitions/graindb}
    first=$(counts "$servers")
    before=$(microseconds "$servers")
    load "$@" >"$scratch/report"
    used=$(($(microseconds "$servers") - before))
    last=$(counts "$servers")
    grep -qw 'errors=0' "$scratch/report" || { echo "compare-peers: $1 $2: $(cat "$scratch/report")" >&2; exit 1; }
    awk -F '[ =]' -v used="$used" -v seconds="$3" -v counts="$first $last" '{
        operations = $2 * (seconds + $10)
        printf "%d %.0f %s %s", $2, used / operations, $4, $6
        known = split(counts, count, " ")
        for (i = 1; i <= 4; i++)
            printf " %s", known ? sprintf(i <= 2 ? "%.2f" : "%.0f", (count[i + 4] - count[i]) / operations) : "-"
        print ""
    }' "$scratch/report"
}

warm_round() { # case side
    local seconds=${WARM:-10}
    is_graindb "$2" || [[ $1 =~ :|spread ]] || seconds=1 # only .NET compiles while it runs
    CHECK=1 measure "$2" "$1" "$seconds"
}

metrics_of() { # side
    local side=${1/partitions/graindb}
    ! is_graindb "$side" || curl -fsS "http://127.0.0.1:[${port[$side]}-$((port[$side] + 2))]/metrics"
}
