#!/usr/bin/env bash
# Whether memory and the time of a start grow with the data: one node for each size, in GB of random characters.
#
#   dotnet build -c Release && test/Measure/measure-growth.sh 1 10
#
# It fills each node with values of 1 KiB, and ends it with kill -9. Then it starts them in turn, ROUNDS (3) times, with
# their files out of the page cache. MEGABYTES (128) is the memory budget. BASE_PORT (28900), CONFIGURATION (Release).
# For Linux.
set -euo pipefail

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
built=bin/${CONFIGURATION:-Release}/net11.0
url=http://127.0.0.1:${BASE_PORT:-28900}
# shellcheck source=test/Measure/compare/peers.sh
. "$repository/test/Measure/compare/peers.sh"

start_node() { # size
    GrainDb__MemoryMegabytes=${MEGABYTES:-128} \
        start "$1" "$repository/src/Silo/$built/graindb" --nodes 1 --data "$scratch/$1" --http "$url"
}
end_node() { # prints the most memory that it has had
    awk '/^VmHWM/ { printf "at most %d MiB of memory\n", $2 / 1024 }' "/proc/$!/status"
    kill -KILL $!
    wait $! 2>/dev/null || true
}
loadtool() { # size arguments...
    "$repository/test/Tools/LoadTool/$built/loadtool" "${@:2}" --endpoints "$url" --keys "${1}000000" --value-bytes 1024
}

for size in "$@"; do
    start_node "$size"
    await curl -fs "$url/health/ready"
    loadtool "$size" fill --clients 4 --batch 500 --timeout 60s
    printf '%s GB, filled: ' "$size"
    end_node
    echo "$size GB: $(du -s -B MB "$scratch/$size" | cut -f 1) of files"
done
for _ in $(seq "${ROUNDS:-3}"); do
    for size in "$@"; do
        find "$scratch/$size" -type f -exec dd if={} iflag=nocache count=0 status=none ';'
        began=${EPOCHREALTIME/[.,]/}
        start_node "$size"
        await curl -fs "$url/v1/kv/default/k00500000"
        printf '%s GB: first read after %d ms; ' "$size" $(((${EPOCHREALTIME/[.,]/} - began) / 1000))
        loadtool "$size" run --workload get --warmup 3s --duration 5s |
            awk '$1 == "get" { printf "%d gets a second, %d failed; ", $2, $5 }'
        end_node
    done
done
