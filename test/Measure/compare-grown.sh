#!/usr/bin/env bash
# The chores of a grown database beside an application, in GrainDb and then in PostgreSQL: three processes each on
# loopback, with TLS, a quorum and the same memory.
#
#   dotnet build -c Release && test/Measure/compare-grown.sh [CHORE...]
#
# There are ROWS (5000000, a multiple of 100) orders of about 250 bytes, and one index. The application makes 500 calls
# a second: 75 % gets, 20 % puts that change the indexed field, and 5 % queries of 20 rows by the index. On GrainDb,
# its first SETTLE (60) seconds after the load are measured, and it then warms up for WARM (60) seconds. On both sides
# it is then measured alone for SECS (30). That is the chore `quiet`, which always comes first.
# The others follow as given:
#
# count     all rows                                                filter    counts a tenth, without an index
# read      all rows as objects                                     index     builds a second one, of the time
# scans     64 callers ask one query each that no index serves      update    changes the indexed field of a fifth
# backup    against pg_dump                                         expiry    a fifth as many keys expire together
# restore   into a second keyspace, until its index is ready        deletion  of the fifth that `update` changes
# rebuild   of a node from an empty disk, against pg_basebackup     build     of the index, after it was deleted
#
# A chore is given up after BOUND (600) seconds, and so is the wait for the index to catch up. Percentiles cover both.
# Failures also count for AFTER (15) more seconds. Leader changes are the elections that the nodes have logged for
# ranges which had a leader when the chore began, by their cause.
# MEGABYTES (1024) is a node's budget, which can be `auto` for GrainDb alone, and shared_buffers of PostgreSQL.
# LIMIT (none) is the MiB of a container: each node gets the heap limit of such a container, and is not killed above it.
# DATA (none) is a directory that keeps the loaded rows. Later runs with the same ROWS and BASE_PORT begin with a copy.
# LOGS (none) is a directory that gets the servers' logs. SIDES (graindb postgres), BASE_PORT (28200),
# CONFIGURATION (Release), BINARY. Needs Debian's postgresql, openssl and jq. For Linux.
# Exit codes: 0 done, also if chores or calls failed; 2 wrong use; any other: the comparison could not go on.
set -euo pipefail
shopt -s inherit_errexit

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
built=bin/${CONFIGURATION:-Release}/net11.0
program=${BINARY:-$repository/src/Silo/$built/graindb}
: "${ROWS:=5000000}" "${BOUND:=600}" "${MEGABYTES:=1024}" "${BASE_PORT:=28200}"
declare -A port=([graindb]=$BASE_PORT)
all_chores="count filter read index scans backup restore rebuild update expiry deletion build"
read -ra chores <<<"${*:-$all_chores}"
read -ra sides <<<"${SIDES:-graindb postgres}"
usage() { sed -n '2,/^set -euo/{/^set -euo/d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}" >&2 && exit 2; }
for chore in "${chores[@]}"; do [[ " quiet $all_chores " == *" $chore "* ]] || usage; done
for side in "${sides[@]}"; do [[ $side =~ ^(graindb|postgres)$ ]] || usage; done
((ROWS > 0 && ROWS % 100 == 0)) || usage
# shellcheck source=test/Measure/compare/peers.sh
. "$repository/test/Measure/compare/peers.sh"
# shellcheck source=test/Measure/compare/secured.sh
. "$repository/test/Measure/compare/secured.sh"
# shellcheck source=test/Measure/compare/chores.sh
. "$repository/test/Measure/compare/chores.sh"
log=$scratch/graindb.log
[ -z "${LOGS:-}" ] || trap 'mkdir -p "$LOGS" && cp "$scratch"/*.log "$LOGS" || true; end_peers' EXIT

load() {
    local chore began
    for chore in load build; do
        began=$(now)
        deadline=$((began + 3600000))
        client $chore >"$scratch/result" || { cat "$scratch/result" >&2 && exit 1; }
        echo "$side $chore, without the application: $(seconds_since "$began") s ($(cat "$scratch/result"))"
    done
}

open_graindb() { # the directory of kept rows
    if [ -d "$1" ]; then
        cp -a "$1" "$scratch/graindb"
        sync # writing the copy back later would stall the nodes' flushes
    else
        "$program" init --data "$scratch/graindb" >/dev/null
    fi
    export_connection
    connection="$GRAINDB_ENDPOINT;Key=$GRAINDB_KEY;CA=$GRAINDB_CA"
    start_nodes
    if [ ! -d "$1" ]; then
        await is_balanced graindb
        load
        if [ -n "$1" ]; then
            stop_side
            cp -a "$scratch/graindb" "$1.partial" && mv "$1.partial" "$1"
            start_nodes
        fi
    fi
    await has_index_passed orders "$(now)"
}

open_postgres() { # the directory of kept rows
    local copy=()
    [ ! -d "$1" ] || copy=("$1")
    start_postgres_with_tls $((BASE_PORT + 10)) "${MEGABYTES}MB" "${copy[@]}" >/dev/null
    export PGHOST=127.0.0.1 PGPORT=$((BASE_PORT + 10)) PGUSER=postgres PGSSLMODE=require
    connection="$(postgres_connection);Timeout=10;CommandTimeout=10"
    [ ! -d "$1" ] || return 0
    load
    sql -c CHECKPOINT
    [ -z "$1" ] || { pg_basebackup -D "$1.partial" -c fast && mv "$1.partial" "$1"; }
}

watch_lag() { while sleep 1; do index_lag orders || true; done 2>/dev/null; }

report_nodes() { # lines of the log before the chore
    local id elections handovers lag peaks=''
    elections=$(tail -n "+$(($1 + 1))" "$log" | { grep -Ff "$scratch/led" || true; } |
        sed 's/.*(cause: \([A-Za-z]*\)).*/\1/' | sort | uniq -c | xargs)
    handovers=$(tail -n "+$(($1 + 1))" "$log" | grep -c 'handing leadership' || true)
    for id in ${group[graindb]}; do
        peaks+=" $(awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/$id/status" 2>/dev/null | grep . || echo DEAD)"
    done
    lag=$(sort -n "$scratch/lags" | tail -n 1)
    echo "  leader changes: ${elections:-none}; planned handovers: $handovers;" \
        "greatest lag of the index: ${lag:--} ms; peak MiB of the nodes:$peaks${LIMIT:+ of $LIMIT}"
}

print_application() { while IFS= read -r line <&"${application[0]}" && [ -n "$line" ]; do echo "$line"; done; }

tell_application() { printf '%s\n' "$@" >&"${application[1]}"; }

measure() { # chore
    local began ended outcome logged id watcher
    deadline=$(($(now) + 1000 * BOUND))
    if ! step before "$1" >"$scratch/result" 2>&1; then
        echo "$side $1: COULD NOT BEGIN: $(tail -n 1 "$scratch/result")"
        return
    fi
    if [ "$side" = graindb ]; then
        # The election of a new or idle range changes no leader. Without the list, every election counts.
        ask graindb 0 /v1/ranges | jq -r '.ranges[] | select(.leader) | "range \(.id): leading with"' >"$scratch/led" ||
            echo 'leading with' >"$scratch/led"
        logged=$(wc -l <"$log")
        for id in ${group[graindb]}; do echo 5 >"/proc/$id/clear_refs" || true; done # resets the peak
        watch_lag >"$scratch/lags" &
        watcher=$!
    fi
    tell_application 500
    began=$(now)
    deadline=$((began + 1000 * BOUND))
    if step "do" "$1" >"$scratch/result" 2>&1; then
        outcome="$(seconds_since "$began") s"
    elif (($(now) >= deadline)); then
        outcome="DID NOT END within $BOUND s"
    else
        outcome="FAILED after $(seconds_since "$began") s"
    fi
    [ ! -s "$scratch/result" ] || outcome+=" ($(tail -n 1 "$scratch/result"))"
    tell_application ended
    if [[ $side = graindb && $1 != quiet ]]; then
        ended=$(now)
        deadline=$((ended + 1000 * BOUND))
        if in_time has_index_passed orders "$ended"; then
            outcome+="; the index had caught up $(seconds_since "$ended") s later"
        else
            outcome+="; the index DID NOT CATCH UP within $BOUND s"
        fi
    fi
    tell_application caught-up
    [ "$1" = quiet ] || sleep "${AFTER:-15}"
    tell_application "$1"
    echo "$side $1: $outcome"
    print_application
    if [ "$side" = graindb ]; then
        kill "$watcher"
        report_nodes "$logged"
    fi
    deadline=$(($(now) + 1000 * BOUND))
    step after "$1" >/dev/null || echo "$side $1: could not clean up"
}

echo "$(nproc) cores, $ROWS rows"
[ -z "${DATA:-}" ] || mkdir -p "$DATA"
for side in "${sides[@]}"; do
    kept=${DATA:+$DATA/$side-$ROWS}
    [ -z "$kept" ] || rm -rf "$kept.partial"
    "open_$side" "$kept"
    coproc application { exec "$benchmarks" grown "$side" "$connection" "$ROWS" application; }
    application_id=$!
    if [ "$side" = graindb ] && ((${SETTLE:=60} > 0)); then
        echo "the first $SETTLE s:"
        SECS=$SETTLE measure quiet
    fi
    # A node optimizes a method after 1 000 calls, so the warm-up is faster than the application.
    tell_application 1500
    if [ "$side" = graindb ]; then sleep "${WARM:-60}"; else sleep 10; fi
    tell_application ended caught-up warm
    print_application >/dev/null
    measure quiet
    for chore in "${chores[@]}"; do
        [[ $chore = quiet || $side/$chore = postgres/expiry ]] || measure "$chore"
    done
    kill "$application_id"
    wait "$application_id" || true
    stop_side
    rm -rf "${scratch:?}/$side" "$scratch/backups"
done
