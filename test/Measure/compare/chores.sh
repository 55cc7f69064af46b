# shellcheck shell=bash disable=SC2153,SC2154 # compare-grown.sh and peers.sh set the variables
# For compare-grown.sh: its chores. The function do_SIDE_CHORE is measured, and before_* and after_* are not. A chore
# without such a function is a case of GrownChores.cs. A step returns by $deadline, and its last line is its result.
# measure-bulk.sh starts and stops its nodes with these functions too.
# Steps run as conditions, where `set -e` does not hold, so their commands are joined by &&.

benchmarks=$repository/test/Tools/Benchmarks/$built/GrainDb.Benchmarks
dump=$scratch/backups/orders.dump

step() { # before|do|after chore
    if declare -F "$1_${side}_$2" >/dev/null; then
        "$1_${side}_$2"
    elif [ "$1" = "do" ]; then
        client "$2"
    fi
}

now() { echo $((${EPOCHREALTIME/[.,]/} / 1000)); } # in ms

seconds_since() { awk "BEGIN { printf \"%.2f\", ($(now) - $1) / 1000 }"; } # ms

bounded() { timeout --foreground "$(((deadline - $(now)) / 1000 + 1))" "$@"; } # command...

in_time() { # command...: until it succeeds
    until "$@" &>/dev/null; do
        (($(now) < deadline)) || return 1
        sleep 0.25
    done
}

client() { bounded "$benchmarks" grown "$side" "$connection" "$ROWS" "$1"; } # chore

start_node() { # 0 to 2
    local -x GrainDb__MemoryMegabytes=$MEGABYTES GrainDb__Backups=$scratch/backups GrainDb__LogLevel=Information
    # .NET gives the heap 75 % of a container's memory, and reads this variable as hexadecimal.
    [ -z "${LIMIT:-}" ] || local -x DOTNET_GCHeapHardLimit
    [ -z "${LIMIT:-}" ] || printf -v DOTNET_GCHeapHardLimit %x $((LIMIT * 1024 * 1024 * 3 / 4))
    start_secured_node graindb "$program" "$1"
}

start_nodes() {
    local node
    mkdir -p "$scratch/backups"
    for node in 0 1 2; do start_node $node; done
    for node in 0 1 2; do await ask graindb $node '/health/ready?include=replicas'; done
}

export_connection() { # as the command reads it
    GRAINDB_ENDPOINT=$(urls "$BASE_PORT" | sed s/http/https/g) GRAINDB_KEY=$(cat "$scratch/graindb/admin.key")
    export GRAINDB_ENDPOINT GRAINDB_KEY GRAINDB_CA=$scratch/graindb/ca.pem
}

stop_side() {
    # shellcheck disable=SC2086 # a list of ids. PostgreSQL waits for its clients after SIGTERM, but not after SIGINT
    kill "-$([ "$side" = postgres ] && echo INT || echo TERM)" ${group[$side]} 2>/dev/null || true
    # shellcheck disable=SC2086
    wait ${group[$side]} || true
    group["$side"]=''
}

stop_last() { # signal: the third process of this side
    local id=${group[$side]##* }
    kill "-$1" "$id"
    wait "$id"
    group["$side"]=${group[$side]% *}
}

index_lag() { # keyspace: in ms. Fails unless the index is ready
    local index
    index=$(ask graindb 0 "/v1/keyspaces/$1/indexes/by-customer" --max-time 10) &&
        [[ $index == *'"state":"ready"'* && $index =~ \"lagMs\":([0-9]+) ]] && echo "${BASH_REMATCH[1]}"
}

has_index_passed() { # keyspace, Unix time in ms
    local lag asked
    asked=$(now)
    lag=$(index_lag "$1") && ((asked - lag >= $2))
}

is_whole() {
    ask graindb 2 '/health/ready?include=replicas' --max-time 10 && ask graindb 0 /health/may-stop --max-time 10 &&
        [[ $(ask graindb 0 '/v1/ranges?unhealthy=true' --max-time 10) == *'"ranges":[]'* ]]
}

do_graindb_quiet() { sleep "${SECS:-30}"; }
do_postgres_quiet() { do_graindb_quiet; }

after_graindb_index() { ask graindb 0 /v1/keyspaces/orders/indexes/by-time -X DELETE; }
after_postgres_index() { sql -c 'DROP INDEX by_time'; }

before_graindb_build() { ask graindb 0 /v1/keyspaces/orders/indexes/by-customer -X DELETE; }
before_postgres_build() { sql -c 'DROP INDEX by_customer'; }

before_graindb_expiry() {
    expires=$(client put-expiring) || { echo "$expires" && return 1; }
    in_time has_index_passed orders "$(now)" || return
    (($(now) < expires)) || { echo "the index did not have the keys before they expired" && return 1; }
    sleep "$(((expires - $(now)) / 1000))"
}
# A key's time begins with its commit, so the last keys expire a little after the moment.
do_graindb_expiry() { in_time has_index_passed orders $((expires + 500)); }

before_graindb_backup() { rm -f "$scratch/backups/grown.backup"; }
do_graindb_backup() { bounded "$program" backup --to grown >/dev/null; }
do_postgres_backup() { mkdir -p "$scratch/backups" && bounded pg_dump -Fc -Z0 -f "$dump" postgres; }

before_graindb_restore() { [ -e "$scratch/backups/grown.backup" ] || do_graindb_backup; }
do_graindb_restore() {
    bounded "$program" restore grown --keyspace orders --as restored >/dev/null && in_time index_lag restored
}
after_graindb_restore() { "$program" keyspace delete restored --confirm restored; }
before_postgres_restore() { { [ -e "$dump" ] || do_postgres_backup; } && sql -c 'CREATE DATABASE restored'; }
do_postgres_restore() { bounded pg_restore -d restored "$dump"; }
after_postgres_restore() { sql -c 'DROP DATABASE restored WITH (FORCE)'; }

before_graindb_rebuild() {
    "$program" tokens create "rebuild-$(now)" >"$scratch/graindb/join.token" || return
    stop_last TERM
    rm -rf "$scratch/graindb/node3"
}
do_graindb_rebuild() { start_node 2 && in_time is_whole; }
before_postgres_rebuild() { stop_last INT && rm -rf "$scratch/postgres/2"; }
do_postgres_rebuild() { start_standby 2 && in_time has_standbys; }
