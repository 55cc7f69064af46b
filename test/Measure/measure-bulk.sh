#!/usr/bin/env bash
# Work on all rows of a keyspace through every way in, on three idle nodes with TLS.
#
#   dotnet build -c Release && test/Measure/measure-bulk.sh [WAY...]
#
# client    loads, counts, reads and deletes through the .NET client
# silo      the same in one of three silos that share a process with the caller, without TLS, with the default budget
# http      the same with JSON over plain HTTP, one request at a time to one node
# command   graindb import, count, export and delete; their times include the start of the program
# backup    graindb backup, and restore into a second keyspace
# restart   of all nodes, from their start until all rows are counted
#
# Each of ROWS (50000 5000000, multiples of 100) and each of SHAPES gets a new cluster. These are all shapes:
#
# ascending   orders of about 250 bytes, in the order of their keys     tiny    values of 20 bytes
# random      the same in a scattered order                             large   values of 20 kB; at most 50 000 rows
# hashed      the same in a keyspace that is partitioned by hash
#
# It prints a line for each chore: its seconds, and the processor time of the nodes for a row.
# BINARY is another build or release, whose client is then used too. A chore is given up after BOUND (1800) seconds.
# MEGABYTES (1024) is a node's budget. BASE_PORT (28300), CONFIGURATION (Release). Needs jq. For Linux.
# Exit codes: 0 done; 2 wrong use; 3 a chore failed or had the wrong number of rows; any other: it could not go on.
# shellcheck disable=SC2317 # measure calls functions by their names
set -euo pipefail
shopt -s inherit_errexit

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
built=bin/${CONFIGURATION:-Release}/net11.0
program=${BINARY:-$repository/src/Silo/$built/graindb}
: "${BOUND:=1800}" "${MEGABYTES:=1024}" "${BASE_PORT:=28300}"
declare -A port=([graindb]=$BASE_PORT)
all_ways="client silo http command backup restart"
all_shapes="ascending random hashed tiny large"
ways=" ${*:-$all_ways} "
usage() { sed -n '2,/^# shellcheck/{/^# shellcheck/d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}" >&2 && exit 2; }
for way in $ways; do [[ " $all_ways " == *" $way "* ]] || usage; done
for shape in ${SHAPES:=$all_shapes}; do [[ " $all_shapes " == *" $shape "* ]] || usage; done
for rows in ${ROWS:=50000 5000000}; do [[ $rows =~ ^[1-9][0-9]*00$ ]] || usage; done
# shellcheck source=test/Measure/compare/peers.sh
. "$repository/test/Measure/compare/peers.sh"
# shellcheck source=test/Measure/compare/secured.sh
. "$repository/test/Measure/compare/secured.sh"
# shellcheck source=test/Measure/compare/chores.sh
. "$repository/test/Measure/compare/chores.sh"
side=graindb
status=0
export GRAINDB_ROWS_FILE=$scratch/rows.jsonl
if [ -n "${BINARY:-}" ]; then
    cp -r "$(dirname "$benchmarks")" "$scratch/client"
    rm "$scratch/client/GrainDb.Client.dll"
    benchmarks=$scratch/client/GrainDb.Benchmarks
    GRAINDB_CLIENT=$(dirname "$(realpath "$BINARY")")/GrainDb.Client.dll && export GRAINDB_CLIENT
fi

# Each of these prints the number of its rows, and may print its own seconds behind that.
by_benchmarks() { bounded "$benchmarks" bulk "$shape" "$rows" "$@"; } # way chore
by_command() { bounded "$program" "${@:2}" --keyspace orders --json | jq ".$1"; } # member verb...
back_up() { do_graindb_backup && echo "$rows"; }
restore() {
    bounded "$program" restore grown --keyspace orders --as restored >/dev/null && "$program" count -k restored
}
restart() { start_nodes && by_command count count; }

report() { printf '%8d %-9s %-14s %8.2f s %9.2f µs\n' "$rows" "$shape" "$@"; } # name seconds microseconds

measure_silo() {
    local chore passed seconds cost
    deadline=$(($(now) + 4000 * BOUND))
    TMPDIR=$scratch by_benchmarks silo all >"$scratch/result" || status=3
    while read -r chore passed seconds cost; do
        report "silo $chore" "$seconds" "$cost"
        [ "$passed" = "$rows" ] || { echo "FAILED: it had $passed rows" && status=3; }
    done <"$scratch/result"
}

measure() { # name command...
    local began before passed seconds
    deadline=$(($(now) + 1000 * BOUND))
    before=$(microseconds graindb)
    began=$(now)
    if "${@:2}" >"$scratch/result" 2>"$scratch/errors" && read -r passed seconds <"$scratch/result" &&
        [ "$passed" = "$rows" ]; then
        report "$1" "${seconds:-$(seconds_since "$began")}" \
            "$(awk "BEGIN { print ($(microseconds graindb) - $before) / $rows }")"
    else
        echo "$rows $shape $1 FAILED after $(seconds_since "$began") s: $(cat "$scratch"/{result,errors} | head -n 2)"
        status=3
    fi
}

# A new keyspace for each way, so that none meets the tombstones of another.
renew_keyspace() {
    local settings='{}'
    [ "$shape" != hashed ] || settings='{"partitioning":"hash"}'
    "$program" keyspace delete orders --confirm orders &>/dev/null || true
    await ask graindb 0 /v1/keyspaces/orders -X PUT --json "$settings"
}

measure_shape() {
    local chore
    if [[ $ways =~ client|backup|restart ]]; then
        renew_keyspace
        measure "client load" by_benchmarks client load
    fi
    if [[ $ways =~ client ]]; then
        for chore in count read; do measure "client $chore" by_benchmarks client $chore; done
    fi
    if [[ $ways =~ restart ]]; then
        stop_side
        measure restart restart
    fi
    if [[ $ways =~ backup ]]; then
        measure backup back_up
        measure restore restore
        after_graindb_restore &>/dev/null || true
    fi
    [[ ! $ways =~ client ]] || measure "client delete" by_benchmarks client delete
    if [[ $ways =~ http ]]; then
        renew_keyspace
        for chore in load count read delete; do measure "http $chore" by_benchmarks http $chore; done
    fi
    if [[ $ways =~ command ]]; then
        renew_keyspace
        "$benchmarks" bulk "$shape" "$rows" command file >/dev/null
        measure "command import" by_command imported import "$GRAINDB_ROWS_FILE"
        measure "command count" by_command count count
        measure "command export" by_command exported export "$GRAINDB_ROWS_FILE"
        measure "command delete" by_command deleted delete --all
    fi
}

echo "$(nproc) cores, $("$program" --version)"
declare -A measured
for wanted in $ROWS; do
    for shape in $SHAPES; do
        rows=$wanted
        [[ $shape != large || $rows -le 50000 ]] || rows=50000
        [ -z "${measured[$rows$shape]:-}" ] || continue
        measured[$rows$shape]=yes
        [[ ! $ways =~ silo || -n ${BINARY:-} ]] || measure_silo
        [ "$ways" != " silo " ] || continue
        "$program" init --data "$scratch/graindb" >/dev/null
        export_connection
        start_nodes
        await is_balanced graindb
        measure_shape
        stop_side
        rm -rf "$scratch/graindb" "$scratch/backups" "$GRAINDB_ROWS_FILE"
    done
done
exit $status
