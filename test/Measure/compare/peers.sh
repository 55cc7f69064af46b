# shellcheck shell=bash
# For comparisons: starts servers on loopback, with their files in $scratch, and ends them when the script ends.

scratch=$(mktemp -d)
declare -A group # the process ids under each name

end_peers() {
    local job
    exec 2>/dev/null
    for job in $(jobs -p); do
        # PostgreSQL must end its children and free its shared memory.
        if [ "$(cat "/proc/$job/comm")" = postgres ]; then kill -QUIT "$job"; else kill -KILL "$job"; fi || true
    done
    wait
    rm -rf "$scratch"
}
trap end_peers EXIT
trap 'exit 1' INT TERM

start() { # name command...
    "${@:2}" >>"$scratch/$1.log" 2>&1 </dev/null &
    group[$1]+=" $!"
}

await() { # command...: until it succeeds
    local until=$((SECONDS + 180))
    until "$@" &>/dev/null; do
        [ $SECONDS -lt $until ] || { tail -n 5 "$scratch"/*.log >&2; echo "waited in vain for: $*" >&2; exit 1; }
        sleep 0.2
    done
}

microseconds() { # name: the processor time of its processes and their children so far
    { cat /proc/[0-9]*/stat 2>/dev/null || true; } | sed 's/ (.*) / /' |
        awk -v ids="${group[$1]:-} " -v hertz="$(getconf CLK_TCK)" '
        index(ids, " " $1 " ") || index(ids, " " $3 " ") { ticks += $13 + $14 + $15 + $16 }
        END { printf "%.0f\n", ticks * 1e6 / hertz }'
}

median() { # file column
    cut -d ' ' -f "$2" "$1" | sort -n | awk '{ value[NR] = $1 } END { print value[int((NR + 1) / 2)] }'
}

compiling_milliseconds() { # side: of an average node so far; 0 for another database, which prints no metrics
    metrics_of "$1" | awk '
        /^dotnet_jit_compilation_time_seconds_total/ { sum += $2; nodes++ }
        END { if (NR && !nodes) exit 1; printf "%d", NR ? 1000 * sum / nodes : 0 }'
}

# Loads the sides in turn, until their nodes compile for less than a tenth of the time. All get as many rounds, because
# some loads add data. The last round's figures are in $scratch/warm.
# The script defines `metrics_of SIDE`, and `warm_round CASE SIDE`, which loads GrainDb for WARM (10) seconds.
warm_up() { # case sides...
    local side before after is_warm most_rounds=20
    for _ in $(seq "$most_rounds"); do
        is_warm=true
        for side in "${@:2}"; do
            before=$(compiling_milliseconds "$side")
            warm_round "$1" "$side"
            after=$(compiling_milliseconds "$side")
            [ $((after - before)) -lt $((1000 * ${WARM:-10} / 10)) ] || is_warm=false
        done >"$scratch/warm"
        if $is_warm; then return; fi
    done
    echo "nodes still compile after $most_rounds rounds of $1; raise WARM" >&2
    exit 1
}

urls() { seq -s , -f 'http://127.0.0.1:%g' "$1" $(($1 + 2)); } # port: it and the next two

start_graindb() { # name program port: three nodes, on this port and the next five
    local node
    for node in 0 1 2; do
        start "$1" "$2" --node "n$node" --data "$scratch/$1" --membership "file:$scratch/$1/cluster" \
            --bootstrap n0,n1,n2 --http "http://127.0.0.1:$(($3 + node))" --silo-port $(($3 + 3 + node)) \
            --gateway-port 0
    done
    for node in 0 1 2; do await curl -fs "http://127.0.0.1:$(($3 + node))/health/ready"; done
}

sql() { psql -h 127.0.0.1 -p "$postgres_port" -U postgres -v ON_ERROR_STOP=1 -Atq "$@"; }

# A primary and two standbys. A commit waits for its own disk and for one more.
start_postgres() { # port shared_buffers [a base backup to begin with]
    local data=$scratch/postgres
    postgres_programs=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)
    postgres_port=$1
    as_postgres=(env -C / HOME="$data") # libpq looks for certificates there
    mkdir "$data"
    [ -z "${3:-}" ] || cp -a "$3" "$data/0"
    if [ $EUID = 0 ]; then
        chmod o+x "$scratch" && chown -R postgres "$data"
        as_postgres+=(setpriv --reuid=postgres --regid=postgres --clear-groups)
    fi
    [ -n "${3:-}" ] ||
        "${as_postgres[@]}" "$postgres_programs/initdb" -D "$data/0" -U postgres -A trust -E UTF8 --no-locale >/dev/null
    printf '%s\n' "listen_addresses = '127.0.0.1'" "unix_socket_directories = ''" "shared_buffers = $2" \
        'max_connections = 300' 'max_wal_size = 4GB' 'wal_keep_size = 1GB' \
        "synchronous_standby_names = 'ANY 1 (*)'" >>"$data/0/postgresql.conf"
    start postgres "${as_postgres[@]}" "$postgres_programs/postgres" -D "$data/0" -p "$1"
    await sql -c 'SELECT 1'
    start_standby 1
    start_standby 2
    await has_standbys
}

start_standby() { # 1 or 2: copies the primary first
    local data=$scratch/postgres/$1
    "${as_postgres[@]}" "$postgres_programs/pg_basebackup" -h 127.0.0.1 -p "$postgres_port" -U postgres \
        -D "$data" -R -c fast || return
    start postgres "${as_postgres[@]}" "$postgres_programs/postgres" -D "$data" -p $((postgres_port + $1))
}

has_standbys() { sql -c "SELECT 1 / (count(*) = 2)::int FROM pg_stat_replication WHERE sync_state = 'quorum'"; }

start_redis() { # port: a primary and two replicas, each of which syncs every write
    local node follows=()
    for node in 0 1 2; do
        mkdir "$scratch/redis$node"
        start redis redis-server --bind 127.0.0.1 --port $(($1 + node)) --dir "$scratch/redis$node" --save '' \
            --appendonly yes --appendfsync always --repl-diskless-sync-delay 0 "${follows[@]}"
        follows=(--replicaof 127.0.0.1 "$1")
        await redis-cli -p $(($1 + node)) ping
    done
}

start_etcd() { # port: three members, on this port and the next five
    local node members=()
    for node in 0 1 2; do members+=("e$node=http://127.0.0.1:$(($1 + 3 + node))"); done
    for node in 0 1 2; do
        start etcd etcd --name "e$node" --data-dir "$scratch/etcd$node" --logger zap --log-level warn \
            --{listen,advertise}-client-urls="http://127.0.0.1:$(($1 + node))" \
            --{listen,initial-advertise}-peer-urls="${members[node]#*=}" \
            --initial-cluster "$(IFS=, && echo "${members[*]}")" --quota-backend-bytes $((8 << 30))
    done
    await curl -fs "http://127.0.0.1:$1/health"
}

rotated() { # round words...: each on a line, with another one first in each round
    local words=("${@:2}") first=$(($1 % ($# - 1)))
    printf '%s\n' "${words[@]:first}" "${words[@]:0:first}"
}
