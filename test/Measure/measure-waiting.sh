#!/usr/bin/env bash
# What many waiting sagas cost an empty list of stuck sagas, and a timer. Three processes on this host.
#
#   test/Measure/measure-waiting.sh [OPTIONS]     the options are those of `loadtool waiting`, such as --sagas 20000
#
# BINARY: see deploy/local-cluster.sh. LOADTOOL: use this load tool instead of building one. BASE_PORT (28600).
# Exit codes: 0 done, 1 a node or a request failed, 2 wrong use.
# For Linux.
set -euo pipefail

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
base=${BASE_PORT:-28600}
loadtool=${LOADTOOL:-$repository/test/Tools/LoadTool/bin/Release/net11.0/loadtool}
scratch=$(mktemp -d)
export GRAINDB_DATA=$scratch/graindb
export GRAINDB_HTTP_BASE=$base GRAINDB_SILO_BASE=$((base + 10)) GRAINDB_GATEWAY_BASE=$((base + 20))
[ -z "${BINARY:-}" ] || export GRAINDB_BINARY=$BINARY

clean_up() {
    trap - EXIT INT TERM
    [ ! -f "$GRAINDB_DATA/run/nodes" ] || "$repository/deploy/local-cluster.sh" down >/dev/null 2>&1 || true
    rm -rf "$scratch"
}
trap clean_up EXIT
trap 'exit 1' INT TERM

quietly() { "$@" >"$scratch/out" 2>&1 || { cat "$scratch/out" >&2; exit 1; }; }
url() { printf 'http://127.0.0.1:%d' $((base + $1)); }

[ -n "${LOADTOOL:-}" ] || quietly dotnet build "$repository/test/Tools/LoadTool" -c Release --nologo -v quiet
quietly "$repository/deploy/local-cluster.sh" up 3
"$loadtool" waiting --endpoints "$(url 1),$(url 2),$(url 3)" "$@"
