#!/usr/bin/env bash
# What succeeds at two and at four times the capacity: three nodes with TLS on one core, and their caller on another.
#
#   dotnet build -c Release && test/Measure/measure-overload.sh [WORK:CALLER...]
#
# WORK      put of about 250 bytes, or query that reads 1 000 rows by an index and returns 20
# CALLER    client  GrainDb.Client                        http    plain HTTP to any node, as through a load balancer
#           leader  plain HTTP to the leader              burst   the client with 100 000 calls at once
#           http2   as http, but over HTTP/2              leader2 as leader, but over HTTP/2
#           far     the client with 1 000 calls under way and a round trip of 80 ms. Measure it in a run of its own
#
# The capacity is what 64 callers get in SECS (10) seconds, after WARM (90) seconds of three. Then each of TIMES (2
# 4) times as many calls are due on a fixed schedule for SECS seconds. A call is in time within a second of being due.
# BASE_PORT (28700), CONFIGURATION (Release). BINARY is another program, whose own client is used then.
# LOGS (none) is a directory that gets the nodes' log. Needs two cores.
# For Linux. Exit codes: 0 done, also if calls failed; 2 wrong use; any other: it could not go on.
set -euo pipefail
shopt -s inherit_errexit

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
built=bin/${CONFIGURATION:-Release}/net11.0
program=${BINARY:-$repository/src/Silo/$built/graindb}
: "${BASE_PORT:=28700}" "${SECS:=10}" "${WARM:=90}"
# shellcheck disable=SC2034 # peers.sh reads it
declare -A port=([graindb]=$BASE_PORT)
usual=$(echo query:{client,http,leader,http2,leader2} put:{client,burst,http,leader,http2,leader2})
read -ra cases <<<"${*:-$usual}"
usage() { sed -n '2,/^set -euo/{/^set -euo/d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}" >&2 && exit 2; }
for each in "${cases[@]}"; do [[ $each =~ ^(put|query):(client|http2?|leader2?|burst|far)$ ]] || usage; done
for part in peers secured; do
    # shellcheck disable=SC1090 # each part is checked by itself
    . "$repository/test/Measure/compare/$part.sh"
done

# shellcheck disable=SC2154 # peers.sh sets it
[ -z "${LOGS:-}" ] || trap 'mkdir -p "$LOGS" && cp "$scratch"/*.log "$LOGS" || true; end_peers' EXIT

secure_urls() { urls "$1" | sed s/http/https/g; } # port
# shellcheck disable=SC2154 # peers.sh sets it
elections() { grep -c 'leading with epoch' "$scratch/graindb.log"; }

target_of() { # work caller
    local keyspace=drafts number
    [ "$1" = put ] || keyspace=orders
    case $2 in
        http2 | leader2) echo "h2:$(target_of "$1" "${2%2}")" ;;
        http) secure_urls "$BASE_PORT" ;;
        leader)
            number=$(ask graindb 0 "/v1/kv/$keyspace?limit=1" -o /dev/null -D - | grep -oP 'node=node\K\d')
            echo "https://127.0.0.1:$((BASE_PORT + number - 1))"
            ;;
        *) echo client ;;
    esac
}

round() { # kind work target number seconds: sets result
    echo "$*" >&"${caller[1]}"
    read -r result <&"${caller[0]}"
}

pin_nodes() { # cores
    local id
    # shellcheck disable=SC2154 # peers.sh sets it
    for id in ${group[graindb]}; do taskset -apc "$1" "$id" >/dev/null; done
}

# On one core and beside many callers, the nodes would take many minutes to optimize their code.
warm_up() { # work target
    pin_nodes 0,1
    round closed "$1" "$2" 3 "$WARM"
    pin_nodes 0
    warm+=$1
}

measure() { # work caller
    local target tasks=64 capacity times before
    target=$(target_of "$1" "$2")
    [ "$2" != far ] || tasks=1000
    [[ $warm == *$1* ]] || warm_up "$1" "$target"
    round closed "$1" "$target" $tasks 3
    if [ "$2" = burst ]; then round burst "$1" client 100000 0; else round closed "$1" "$target" $tasks "$SECS"; fi
    echo "$1:$2: $result"
    [[ $2 != burst && $2 != far ]] || return 0
    capacity=${result%% *}
    for times in ${TIMES:-2 4}; do
        before=$(elections)
        round "$times" "$1" "$target" "$capacity" "$SECS"
        echo "  $times times: $result; elections: $(($(elections) - before))"
    done
}

"$program" init --data "$scratch/graindb" >/dev/null
start_secured graindb "$program"
for keyspace in orders drafts; do ask graindb 0 "/v1/keyspaces/$keyspace" -X PUT --json '{}' >/dev/null; done

cp -r "$repository/test/Tools/Benchmarks/$built" "$scratch/client"
benchmarks=(taskset -c 1 "$scratch/client/GrainDb.Benchmarks")
if [ -n "${BINARY:-}" ]; then
    rm "$scratch/client/GrainDb.Client.dll"
    GRAINDB_CLIENT=$(dirname "$BINARY")/GrainDb.Client.dll && export GRAINDB_CLIENT
fi
endpoints=$(secure_urls "$BASE_PORT")
if [[ ${cases[*]} == *far* ]]; then
    start relay "${benchmarks[@]}" relay $((BASE_PORT + 10)) "$BASE_PORT" 80
    endpoints=$(secure_urls $((BASE_PORT + 10)))
    await ask graindb 12 /health/ready
fi
coproc caller { exec "${benchmarks[@]}" overload "$endpoints" "$scratch/graindb"; }
warm=''
for each in "${cases[@]}"; do measure "${each%:*}" "${each#*:}"; done
