# shellcheck shell=bash disable=SC2154,SC2317 # .ci/run has the variables, and its `check` calls the functions
# Part of .ci/run: tries a running cluster, three nodes in one process, on a free port and an empty directory.

ready_seconds=180
load_seconds=8 # a load fails if nothing gets through in its time, and a busy machine can stand still for five seconds
stop_seconds=20
loadtool=test/Tools/LoadTool/bin/$configuration/net10.0/loadtool
server=
recorder=

end_process() { # pid signal
    [ -n "$1" ] || return 0
    kill "-$2" "$1" 2>/dev/null || return 0
    local i
    for ((i = 0; i < stop_seconds * 5; i++)); do
        kill -0 "$1" 2>/dev/null || break
        sleep 0.2
    done
    kill -KILL "$1" 2>/dev/null || true
    wait "$1" 2>/dev/null || true
}

free_port() {
    local port try
    for ((try = 0; try < 100; try++)); do
        port=$((20000 + RANDOM % 10000))
        if ! (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null; then
            printf '%d' "$port"
            return
        fi
    done
    return 1
}

start_server() {
    local i
    : >"$scratch/server.out"
    "src/Silo/bin/$configuration/net10.0/graindb" --data "$scratch/data" --http "$endpoint" >"$scratch/server.out" 2>"$scratch/server.err" </dev/null &
    server=$!
    for ((i = 0; i < ready_seconds * 5; i++)); do
        [ "$(grep -c '^graindb ready ' "$scratch/server.out")" -lt 3 ] || return 0
        kill -0 "$server" 2>/dev/null || break
        sleep 0.2
    done
    say "not ready after $ready_seconds s, or ended:"
    tail -n 30 "$scratch/server.out" "$scratch/server.err"
    end_process "$server" KILL
    server=
    return 1
}

load_sample() {
    local code=0
    deploy/load-sample.sh "$endpoint" || code=$?
    [ "$code" -ne 3 ] || return 77
    return "$code"
}

survives_kill() { # writes, kill -9 in their middle, restart, every acknowledged write read back
    local history=$scratch/history.jsonl i
    "$loadtool" record --endpoints "$endpoint" --history "$history" --duration "${ready_seconds}s" --max-writes 100000 &
    recorder=$!
    for ((i = 0; i < ready_seconds * 10; i++)); do
        [ ! -f "$history" ] || [ "$(grep -c '"type":"ack"' "$history")" -lt 2000 ] || break
        kill -0 "$recorder" 2>/dev/null || break
        sleep 0.1
    done
    kill -KILL "$server"
    wait "$server" 2>/dev/null || true
    kill -TERM "$recorder" 2>/dev/null || true
    wait "$recorder" 2>/dev/null || true
    recorder=
    start_server || return 1
    "$loadtool" verify --endpoints "$endpoint" --history "$history" --every-version
}

drains() {
    local code=0
    kill -TERM "$server"
    wait "$server" || code=$?
    server=
    return "$code"
}

trap 'end_process "$recorder" TERM; end_process "$server" TERM; rm -rf "$scratch"' EXIT
endpoint=http://127.0.0.1:$(free_port)

if check "a cluster starts" start_server; then
    if command -v curl >/dev/null; then
        check "sample data set" load_sample || true
        check "tour" docs/tour.sh "$endpoint" || true
        check "a bank loses no money" dotnet run docs/samples/bank/bank.cs -- --url "$endpoint" --seconds "$load_seconds" || true
    else
        skip "sample data set and tour: no curl, and it cannot be installed"
    fi
    check "transfers within a range keep the sum" "$loadtool" run --endpoints "$endpoint" --workload transfer --ranges 1 --duration "${load_seconds}s" --warmup 1s || true
    check "transfers across ranges keep the sum" "$loadtool" run --endpoints "$endpoint" --workload transfer --ranges 2 --duration "${load_seconds}s" --warmup 1s || true
    check "64 clients race for one key" "$loadtool" race --endpoints "$endpoint" --clients 64 --attempts 10000 || true
    check "acknowledged writes survive kill -9" survives_kill || true
    [ -z "$server" ] || check "SIGTERM drains and exits 0" drains || true
fi
