#!/usr/bin/env bash
# Tries a running cluster: three nodes in one process, on an empty directory. Needs `dotnet build` first.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=.ci/programs.sh
. "$root/.ci/programs.sh"
# shellcheck source=.ci/pages.sh
. "$root/.ci/pages.sh"

load_seconds=8 # a load fails if nothing gets through in its time, and a busy machine can stand still for five seconds
graindb=$root/src/Silo/bin/Debug/net11.0/graindb
loadtool=$root/test/Tools/LoadTool/bin/Debug/net11.0/loadtool
tried=0

try() { # what command...
    echo "--- $1, after $SECONDS s"
    "${@:2}" || fail "failed: $1"
    tried=$((tried + 1))
}

transfers() { # ranges
    "$loadtool" run --endpoints "$database" --workload transfer --ranges "$1" --duration "${load_seconds}s" --warmup 1s
}

first_program() { # the one that README.md shows, on this check's address
    local program=$root/docs/samples/hello.cs
    [[ $(<"$root/README.md") == *"$(sed '1,/^$/d' "$program")"* ]] || fail "README.md and hello.cs differ"
    sed "s|http://localhost:8080|$database|; s|\.\./\.\./|$root/|" "$program" >"$scratch/hello.cs"
    [ "$(dotnet run "$scratch/hello.cs" | tail -n 1)" = 7 ]
}

first_test() { # the one that README.md shows is the one that `dotnet test` runs
    local shown
    shown=$(code_of README.md csharp | sed -n '/GrainDbCluster/,$p')
    [[ $(sed 's/^ *//' "$root/test/Users.Tests/Testing/ExampleTests.cs") == *"${shown:?}"* ]]
}

systems() { # heading...
    local heading
    for heading; do follow docs/systems.md "$heading"; done
}

regions() {
    local options
    read -ra options < <(code_of docs/systems.md '' Regions | sed 's/.* -- //')
    start regions "$graindb" "${options[@]}" --http http://127.0.0.1:0
    await regions 'graindb region name=' 2
    addresses="s|localhost:8080|$(sed -n 's/^graindb region name=eu http=//p' regions.log)|"
    addresses+="; s|localhost:8081|$(sed -n 's/^graindb region name=us http=//p' regions.log)|"
    systems Regions
    crash regions
}

survives_kill() { # writes, kill -9 in their middle, restart, every acknowledged write read back
    local history=$scratch/history.jsonl
    start recorder "$loadtool" record --endpoints "$database" --history "$history" \
        --duration "${hanging_seconds}s" --max-writes 100000
    until [ -f "$history" ] && [ "$(grep -c '"type":"ack"' "$history")" -ge 2000 ]; do
        kill -0 "${pids[recorder]}" 2>/dev/null || fail "the recorder ended before 2000 writes were acknowledged"
        sleep 0.1
    done
    kill -KILL "${pids[database]}"
    kill -TERM "${pids[recorder]}"
    wait "${pids[database]}" "${pids[recorder]}" 2>/dev/null || true
    restart_database "$graindb"
    "$loadtool" verify --endpoints "$database" --history "$history" --every-version
}

try "a cluster starts" start_database "$graindb"
addresses="s|localhost:8080|$database|"
try "the curl lines of README.md" follow README.md Start
try "the test of README.md" first_test
try "the program of README.md" first_program
try "the curl lines of quorums, saga, MVCC and log" systems Quorums Saga MVCC 'Write-ahead log'
try "the sample data set loads" "$root/deploy/load-sample.sh" "$database"
try "the tour" "$root/docs/tour.sh" "$database"
try "a bank loses no money" dotnet run "$root/docs/samples/bank/bank.cs" -- --url "$database" --seconds "$load_seconds"
try "transfers within a range keep the sum" transfers 1
try "transfers across ranges keep the sum" transfers 2
try "64 clients race for one key" "$loadtool" race --endpoints "$database" --clients 64 --attempts 10000
try "acknowledged writes survive kill -9" survives_kill
try "those after the crash, and those of the ring" systems 'After a crash' Ring
try "SIGTERM drains and exits 0" stop database
try "the curl lines of regions" regions
echo "$tried passed, 0 failed"
