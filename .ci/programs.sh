# shellcheck shell=bash
# For checks that start programs. It changes to an empty directory outside the checkout. When the check ends, that and
# the programs go too.

type curl python3 >/dev/null 2>&1 || { echo "curl or python3 is missing"; exit 77; }
ci=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
hanging_seconds=180
scratch=$(mktemp -d)
cd "$scratch" || exit

clean_up() {
    local job
    exec 2>/dev/null # the shell would report each kill after the line that says what failed
    for job in $(jobs -p); do kill -KILL "$job" || true; done
    wait
    rm -rf "$scratch"
}
trap clean_up EXIT
trap 'exit 130' INT TERM

fail() {
    tail -n 15 "$scratch"/*.log || true
    echo "$*"
    exit 1
}

expect() { # what wanted found
    [ "$2" = "$3" ] || fail "$1: wanted '$2', found '$3'"
}

declare -A pids
start() { # name command...: runs it in the background, with its output in NAME.log
    : >"$scratch/$1.log"
    "${@:2}" >>"$scratch/$1.log" 2>&1 </dev/null &
    pids[$1]=$!
}

await() { # name text [times]: waits until the program has printed the text
    local until=$((SECONDS + hanging_seconds))
    while [ "$(grep -cF -- "$2" "$scratch/$1.log")" -lt "${3:-1}" ]; do
        kill -0 "${pids[$1]}" 2>/dev/null || fail "$1 ended before it printed '$2'"
        [ "$SECONDS" -lt "$until" ] || fail "$1 did not print '$2' within $hanging_seconds s"
        sleep 0.1
    done
}

stop() { # name
    kill -TERM "${pids[$1]}"
    wait "${pids[$1]}" || fail "$1 ended with exit code $?"
}

crash() { # name
    kill -KILL "${pids[$1]}"
    wait "${pids[$1]}" 2>/dev/null || true
}

ask() { curl --no-progress-meter --max-time "$hanging_seconds" "$@"; }

statuses() { # curl's arguments: sends all requests at once, and counts each status, as in "5x200 15x429"
    ask --parallel --parallel-immediate --write-out '%{stderr}%{http_code}\n' "$@" 2>&1 >/dev/null |
        sort | uniq -c | awk '{ print $1 "x" $2 }' | paste -sd ' '
}

take_port() { take_ports 1; }

take_ports() { # count: sets $port to the first of some in a row, which no other check or test takes until this one ends
    start port python3 "$ci/hold-port.py" "$1"
    await port 'port '
    port=$(cut -d ' ' -f 2 "$scratch/port.log")
}

start_database() { # program: starts an empty database, and sets $database to its address
    take_port
    database=http://127.0.0.1:$port data=$(mktemp -d -p "$scratch")
    restart_database "$1"
}

restart_database() { # program options...: starts it on the address and the data of the last database
    start database "$@" --http "$database" --data "$data"
    await database 'graindb ready ' 3
}

await_page() { # name url pattern options-of-curl...: waits until the program serves a page with the pattern
    local until=$((SECONDS + hanging_seconds))
    until curl -fsS --max-time 30 "${@:4}" "$2" >"$scratch/page.log" 2>&1 && grep -q -- "$3" "$scratch/page.log"; do
        kill -0 "${pids[$1]}" 2>/dev/null || fail "$1 ended before it served $2"
        [ "$SECONDS" -lt "$until" ] || fail "$2 did not have '$3' within $hanging_seconds s"
        sleep 0.5
    done
}

confine_aspire() { # Aspire then reports to nobody, asks for no update, and finds no container engine of this machine
    export ASPIRE_CLI_TELEMETRY_OPTOUT=true ASPIRE_DASHBOARD_TELEMETRY_OPTOUT=true DOTNET_CLI_TELEMETRY_OPTOUT=1
    export ASPIRE_VERSION_CHECK_DISABLED=true DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=true
    export DOCKER_HOST=unix://$scratch/no-engine CONTAINER_HOST=unix://$scratch/no-engine
    # An AppHost's build fetches Aspire's command line with dnx, which lies beside dotnet, but may lack a link.
    PATH=$PATH:$(dirname "$(realpath "$(command -v dotnet)")")
}

start_apphost() { # command...: starts it with a home of its own, and sets $dashboard to the address of its dashboard
    local port
    take_port
    dashboard=http://localhost:$port
    take_port
    mkdir -p "$scratch/home"
    start apphost env HOME="$scratch/home" NUGET_PACKAGES="${NUGET_PACKAGES:-$HOME/.nuget/packages}" \
        DOTNET_GENERATE_ASPNET_CERTIFICATE=false \
        ASPNETCORE_URLS="$dashboard" ASPIRE_DASHBOARD_OTLP_ENDPOINT_URL="http://localhost:$port" \
        ASPIRE_ALLOW_UNSECURED_TRANSPORT=true ASPIRE_DASHBOARD_UNSECURED_ALLOW_ANONYMOUS=true \
        OTEL_METRIC_EXPORT_INTERVAL=5000 Orleans__Endpoints__AdvertisedIPAddress=127.0.0.1 "$@"
}
