#!/usr/bin/env bash
# tool.sh PROGRAM [CHECK...]: uses graindb under Wine, as a developer on Windows does. PROGRAM is the tool's .nupkg, or
# a built graindb.dll. Needs Linux (wine.sh), curl, jq, unzip, and a build of test/Tools/FileOpener.
# The first check that fails ends the run. Otherwise the last line is `N passed, 0 failed`.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
wine=$root/test/Windows/wine.sh
program=$(realpath "${1:?name a .nupkg or graindb.dll}")
checks=("${@:2}")
[ $# -gt 1 ] || checks=(keys files backups locks runs crash open_files ctrl_c share)
type jq unzip >/dev/null 2>&1 || { echo "jq or unzip is missing"; exit 77; }
prefix=$("$wine" setup) || { code=$? && echo "$prefix" && exit "$code"; }
# shellcheck source=.ci/programs.sh
. "$root/.ci/programs.sh"

# Wine finds \\localhost\NAME through this link, without a network.
share=$prefix/dosdevices/unc/localhost/${scratch##*/}
trap 'rm -f "$share"; clean_up' EXIT

if [[ $program == *.nupkg ]]; then
    unzip -q "$program" 'tools/*'
    program=$scratch/tools/net11.0/any/graindb.dll
fi
take_port
database=http://127.0.0.1:$port
export GRAINDB_ENDPOINT=http://localhost:$port # a name, as the verbs' default is
head -c 50000 /dev/urandom >value

ends_with() { # exit-code arguments...: runs graindb, with its standard output in the file `printed`
    local code=0
    timeout "$hanging_seconds" "$wine" run "$program" "${@:2}" >printed 2>verb.log </dev/null || code=$?
    expect "the exit code of graindb ${*:2}" "$1" "$code"
}
graindb() { ends_with 0 "$@" --timeout 60s; }

# curl repeats nothing, so it hides no failed request.
http() { # method path [curl's arguments]: with the body of the answer in the file `answer`
    curl -sS --fail-with-body --max-time "$hanging_seconds" -o answer -X "$1" "$database$2" "${@:3}" ||
        fail "$1 $2: $(head -c 300 answer)"
}
put_value() { http PUT "/v1/kv/$1" -H 'Content-Type: application/octet-stream' --data-binary @value; }
has_value() {
    http GET "/v1/kv/$1"
    cmp -s value answer || fail "$1 has another value"
}

serve() { # data
    start database "$wine" run "$program" --nodes 1 --http "$database" --data "$1" --backups backups
    await database 'graindb ready '
    graindb count # waits for the range's leader
}

press_ctrl_c() {
    kill -INT "${pids[database]}"
    wait "${pids[database]}" || fail "after Ctrl+C the server ended with exit code $?"
}

repeat_until() { # what command...
    local until=$((SECONDS + hanging_seconds))
    until "${@:2}"; do
        [ "$SECONDS" -lt "$until" ] || fail "$1 did not happen within $hanging_seconds s"
        sleep 0.1
    done
}

create_keyspace() { # name: with one range, whose id is then in $range
    http PUT "/v1/keyspaces/$1" --json '{"partitioning":"range"}'
    graindb count -k "$1"
    http GET "/v1/ranges?keyspace=$1"
    range=$(jq -e '.ranges[0].id' answer)
}

# ---- The checks. Each finds a running server, and leaves one.

check_keys() {
    graindb put grüße --file value
    graindb get grüße
    cmp -s value printed || fail "get does not print the bytes of put"
    has_value default/gr%C3%BC%C3%9Fe
}

check_files() {
    mkdir 'my files'
    echo 'an earlier export' >'my files/rows.csv'
    put_value default/rows/1
    graindb export 'my files\rows.csv' --prefix rows/
    graindb import 'my files\rows.csv' --add-prefix imported/
    has_value default/imported/rows/1
}

check_backups() {
    put_value default/saved
    graindb backup --to monday
    http DELETE /v1/kv/default/saved
    graindb restore monday --keyspace default --as restored
    has_value restored/saved
}

check_locks() {
    mkdir 'my jobs'
    printf '%s\r\n' '@echo %GRAINDB_FENCE% %1 %2' '@exit /b 7' >'my jobs/job.cmd'
    echo '#!/bin/sh' >'my jobs/job' # npm has such a file beside npm.cmd
    local -x WINEPATH="Z:${scratch//\//\\}\\my jobs"
    ends_with 2 lock job -- no-such-job
    ends_with 2 lock job -- job '%PATH%'
    ends_with 1 history job --timeout 60s # neither has taken the lock
    ends_with 7 lock job --ttl 1h --timeout 60s -- job --all 'a&b'
    grep -qE '^[0-9]+ --all "a&b"' printed || fail "job.cmd printed: $(cat printed)"
}

put_four_megabytes() { for _ in {1..80}; do put_value runs/a; done; }
puts_and_has_run() { put_four_megabytes && first_run=$(compgen -G "data/node1/ranges/$range/*.run" | sed -n 1p); }
puts_and_has_merged() { put_four_megabytes && http POST "/v1/ranges/$range/checkpoint" && [ ! -e "$first_run" ]; }

check_runs() {
    crash database
    GrainDb__MemoryMegabytes=8 serve data
    create_keyspace runs
    put_value runs/z
    repeat_until "the first run" puts_and_has_run
    repeat_until "a merge of $first_run" puts_and_has_merged
    http POST "/v1/ranges/$range/split" --json '{"at":"m"}'
    http GET '/v1/ranges?keyspace=runs'
    expect "the ranges after a split" 2 "$(jq '.ranges | length' answer)"
    has_value runs/a
    has_value runs/z
    graindb keyspace delete runs --confirm runs
    repeat_until "the deletion of the keyspace's files" test ! -e "data/node1/ranges/$range"
}

check_crash() {
    put_value default/in-checkpoint
    http POST /v1/admin/checkpoint
    put_value default/in-log
    crash database
    serve data
    has_value default/in-checkpoint
    has_value default/in-log
}

# The check proves something only if the other program has caught a segment before its rename.
puts_and_met_opener() {
    for _ in {1..40}; do put_value "opened/$((++puts))"; done
    http POST "/v1/ranges/$range/checkpoint"
    [ "$puts" -ge 120 ] && grep -qF .log.tmp opener.log
}

check_open_files() {
    local puts=0 key
    create_keyspace opened
    start opener "$wine" run "$root/test/Tools/FileOpener/bin/Debug/net11.0/GrainDb.FileOpener.dll" \
        "data/node1/ranges/$range"
    await opener 'opened '
    repeat_until "the opening of a new segment" puts_and_met_opener
    crash database
    crash opener
    serve data
    graindb count -k opened
    for key in $(seq "$puts"); do has_value "opened/$key"; done
}

check_ctrl_c() {
    put_value default/stopped
    press_ctrl_c
    ends_with 0 wal verify 'data\node1'
    serve data
    has_value default/stopped
}

check_share() {
    local path="\\\\localhost\\${share##*/}\\data"
    mkdir -p shared "${share%/*}"
    ln -s "$scratch/shared" "$share"
    crash database
    serve "$path"
    put_value default/shared
    crash database
    serve 'shared\data'
    has_value default/shared
}

mkdir backups
serve data
for check in "${checks[@]}"; do
    echo "--- $check, after $SECONDS s"
    "check_$check"
done
echo "${#checks[@]} passed, 0 failed"
