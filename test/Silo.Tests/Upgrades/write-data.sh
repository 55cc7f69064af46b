#!/usr/bin/env bash
# Has a release of GrainDb write the small archives that the tests in this directory open. Needs curl, jq and python3.
#
#   write-data.sh RELEASE GRAINDB KIND [PORT]
#
# RELEASE is the commit, GRAINDB the program that was built from it, and PORT the first of 43 free ports (9100).
# From c5bed4e8 on, `everything` needs ORLEANS_APP: the program test/Tools/OrleansApp, built from the same commit.
# From 947b2bd7 on, it also needs dotnet, to build a small program with the release's client.
# From ec070039 on, it needs the history of this repository, for the source of GrainDb.DataProtection.
#
#   KIND        writes                      with
#   everything  RELEASE.tar.gz              one of everything, as three killed nodes left it
#               RELEASE-backup.tar.gz       a full and an incremental backup of that, if the release has backups
#   membership  RELEASE-membership.tar.gz   four killed nodes in two regions, with the cluster's own membership
#               RELEASE-waiting.tar.gz      from ec070039 on: a killed founder that still waits for two more nodes
#   regions     RELEASE-regions.tar.gz      an embedded database of three regions, after a forced failover
#   journal     RELEASE-journal.tar.gz      three killed nodes whose last writes are only in their journals,
#                                           and from f052d72b on in parked tails
#
# In an archive, `answers.jsonl` is what the release answered to reads, and `written-at` when that was. All API keys,
# certificates and private keys in it were made for it, and protect nothing. Nodes write the name of their host down:
# `unshare -nu sh -c 'hostname release; ip link set lo up; write-data.sh ...'` gives them another, and free ports.
# For Linux.
set -euo pipefail
shopt -s nullglob

release=$1 graindb=$(realpath "$2") kind=$3 port=${4:-9100}
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
output=$(mktemp -d)
cd "$output"
declare -A pids
trap 'end KILL "${!pids[@]}"; rm -rf "$output"' EXIT
trap 'exit 1' INT TERM

fail() {
    echo "write-data.sh: $*" >&2
    tail -n 5 ./*.log >&2
    exit 1
}

# 1969709 has neither API keys, nor splits, nor backups.
is_first_release() { [ "$release" = 1969709 ]; }

# Runs, leases and the providers for Orleans came with c5bed4e8.
has_runs() { ! is_first_release && [ "$release" != 5468e57a ]; }

# Indexes, journaled grains and the journal came with 6d7058cc.
has_indexes() { has_runs && [ "$release" != c5bed4e8 ]; }

# Wide indexes, merged ranges, parked tails and pointers to answers came with f052d72b.
has_merges() { has_indexes && [ "$release" != 6d7058cc ]; }

# Reservations, the progress of streams, changed split keys and given-up keys came with 947b2bd7.
# So did the ends of logs, which every archive has by itself.
has_reservations() { has_merges && [ "$release" != f052d72b ]; }

# The wait of a new database, keys of Data Protection, and a Key as a unique value came with ec070039.
# So did the sentence in the mark of a directory's owner, which every archive has by itself.
has_awaited_nodes() { has_reservations && [ "$release" != 947b2bd7 ]; }

# Requests and verbs go to this node from here on.
ask_node() { export GRAINDB_ENDPOINT=http://127.0.0.1:$((port + $1)); }

call() { # path [curl options]
    curl -s -H 'GrainDb-Timeout: 60s' ${GRAINDB_KEY:+-H "Authorization: Bearer $GRAINDB_KEY"} "$GRAINDB_ENDPOINT$1" \
        "${@:2}"
}

# The answer is left in the file `answer`. A status that is not expected ends the script.
send() { # status method path [body [curl options]]
    local status
    status=$(call "$3" -o answer -w '%{http_code}' -X "$2" --data-binary "${4-}" "${@:5}")
    [ "$status" = "$1" ] || fail "$2 $3: $status: $(cat answer)"
}
json() { send "$1" "$2" "$3" "$4" -H 'Content-Type: application/json' "${@:5}"; }
text() { send "$1" "$2" "$3" "$4" -H 'Content-Type: text/plain' "${@:5}"; }

# Notes what reads answer, for a test to ask again.
note() { # file path...
    local path
    for path in "${@:2}"; do
        call "$path" -o answer -D headers
        jq -nc --arg path "$path" --rawfile headers headers --rawfile body answer '{
            $path,
            status: ($headers | split(" ")[1] | tonumber),
            etag: (($headers | capture("\\nETag: (?<tag>[^\\r]*)"; "i") | .tag) // null),
            $body
        } | if .status >= 400 and .status != 404 then error else . end' >>"$1" || fail "GET $path"
    done
}

await() { # command...
    local deadline=$((SECONDS + 300))
    until "$@" >/dev/null; do
        [ "$SECONDS" -lt "$deadline" ] || fail "waited in vain for: $*"
        sleep 0.3
    done
}
answers() { call "$1" | jq -e "$2"; } # path filter
await_saga() { await answers "/v1/sagas/$1?wait=5s" ".status == \"$2\""; }
await_operations() { await answers /v1/operations 'all(.operations[]; .state != "running")'; }
await_ready() { await awk -v wanted="$2" '/^graindb ready / { n++ } END { exit n < wanted }' "$1.out"; } # name lines

start() { # name option...
    : >"$1.out"
    "$graindb" --data data "${@:2}" >"$1.out" 2>"$1.log" &
    pids[$1]=$!
}
start_node() { # name number option...
    start "$1" --node "$1" --http "http://127.0.0.1:$((port + $2))" \
        --silo-port $((port + 10 + $2)) --gateway-port $((port + 20 + $2)) "${@:3}"
}
end() { # signal name...
    local name
    for name in "${@:2}"; do kill "-$1" "${pids[$name]}" || true; done
    for name in "${@:2}"; do
        wait "${pids[$name]}" 2>/dev/null || true
        unset "pids[$name]"
    done
}

use_admin_key() {
    GRAINDB_KEY=$(cat admin.key)
    export GRAINDB_KEY GrainDb__Auth=keys
}

# Leaves the secret in the file NAME.key.
create_key() { # name members
    json 201 POST /v1/admin/keys "{\"name\":\"$1\",$2}"
    jq -r '.. | strings | select(startswith("gdb_"))' answer >"$1.key"
}

# A range that has just been split answers 503 for a moment, so curl repeats the request.
split() { # keyspace key
    local range
    range=$(call "/v1/ring/locate?keyspace=$1&key=$2" | jq .range)
    json 202 POST "/v1/ranges/$range/split" "{\"at\":\"$2\"}" --retry 5
    await answers "/v1/ranges?keyspace=$1" "any(.ranges[]; .start == \"$2\" and .leader != null)"
}

pack() { # suffix file...
    date -u +%FT%T.%3NZ >written-at
    tar --owner=0 --group=0 --numeric-owner -cf - written-at "${@:2}" | gzip -9n >"$here/$release$1.tar.gz"
}

write_keys() {
    # Strong keyspaces: ordered and cut in three, hashed, deleted and made again.
    json 201 PUT /v1/keyspaces/shop '{"splitKeys":["h","p"],"retention":"365d","defaultIsolation":"serializable"}'
    json 201 PUT /v1/keyspaces/hashed '{"partitioning":"hash","partitions":4,"retention":"365d"}'
    json 201 PUT /v1/keyspaces/bank '{"splitKeys":["b","c"]}'
    json 201 PUT /v1/keyspaces/again '{"partitions":1}'
    text 201 PUT /v1/kv/again/old 'of the first one'
    send 204 DELETE '/v1/keyspaces/again?confirm=again'
    json 201 PUT /v1/keyspaces/again '{"retention":"365d"}'

    for version in 1 2 3; do text 20$((version == 1 ? 1 : 0)) PUT /v1/kv/shop/greeting "hello $version"; done
    text 201 PUT /v1/kv/shop/deleted 'once there'
    send 204 DELETE /v1/kv/shop/deleted
    text 201 PUT '/v1/kv/shop/expired?ttl=1s' 'for a second'
    text 201 PUT '/v1/kv/shop/expires?ttl=365d' 'for a year'
    json 201 PUT /v1/kv/shop/document '{"a":[1,2,{"b":null}]}'
    text 201 PUT /v1/kv/shop/empty ''
    text 201 PUT /v1/kv/shop/long "$(printf 'a long value %.0s' {1..6000})"
    text 201 PUT '/v1/kv/shop/with%2Fslash%20and%20%C3%A4' 'a key that needs escapes'
    text 201 PUT '/v1/kv/shop?key64=AP-AAQ' 'a key of the bytes 0, 255, 128, 1'
    for key in 1 2 3 4 5 6 7 8 9; do text 201 PUT "/v1/kv/hashed/key-$key" "value $key"; done
    text 201 PUT /v1/kv/default/greeting 'hello'

    # Transactions over several ranges, in one request and interactive; requests that happen once.
    json 200 POST /v1/transact '{"writes":[{"put":{"keyspace":"shop","key":"a","value":"1"}},
        {"put":{"keyspace":"shop","key":"z","value":"2"}},{"increment":{"keyspace":"hashed","key":"count","by":5}}]}' \
        -H 'Idempotency-Key: transact-1'
    json 201 POST /v1/txn '{}'
    transaction=$(jq -r .id answer)
    text 204 PUT "/v1/txn/$transaction/kv/shop/b" 'interactive'
    text 204 PUT "/v1/txn/$transaction/kv/shop/y" 'interactive'
    send 200 POST "/v1/txn/$transaction/commit"
    text 201 PUT /v1/kv/shop/once 'once' -H 'Idempotency-Key: put-1'

    # Eventual keyspaces.
    json 201 PUT /v1/keyspaces/carts '{"family":"eventual","partitions":2}'
    json 201 PUT /v1/keyspaces/profiles '{"family":"eventual","partitions":2,"conflict":"lww"}'
    json 201 PUT /v1/keyspaces/hits '{"family":"eventual","partitions":2,"conflict":"crdt:counter"}'
    json 201 PUT /v1/keyspaces/tags '{"family":"eventual","partitions":2,"conflict":"crdt:orset"}'
    json 201 PUT /v1/keyspaces/users '{"family":"eventual","partitions":2,"conflict":"crdt:lwwmap"}'
    json 201 PUT /v1/keyspaces/flags '{"family":"eventual","partitions":2,"conflict":"crdt:register"}'
    text 201 PUT /v1/kv/carts/one 'milk'
    text 201 PUT /v1/kv/carts/deleted 'milk'
    send 204 DELETE /v1/kv/carts/deleted
    text 201 PUT '/v1/kv/carts/expires?ttl=365d' 'milk'
    json 200 POST /v1/crdt/hits/home '{"increment":5}'
    json 200 POST /v1/crdt/hits/home '{"increment":2}' -H 'Idempotency-Key: hit-1'
    json 200 POST /v1/crdt/tags/post '{"add":["db","orleans","sql"]}'
    json 200 POST /v1/crdt/tags/post '{"remove":["sql"]}'
    json 200 POST /v1/crdt/users/ada '{"set":{"name":"Ada","age":36}}'
    json 200 POST /v1/crdt/flags/dark '{"set":true}'
}

write_sagas() {
    json 201 PUT /v1/inventory/apple '{"available":100,"price":"9.90"}'
    json 201 PUT /v1/payments/accounts/ada '{"balance":"100.00"}'
    json 202 POST /v1/orders \
        '{"id":"completed","customer":"Ada","lines":[{"sku":"apple","quantity":2}],"payment":{"account":"ada"}}'
    json 202 POST /v1/orders \
        '{"id":"compensated","customer":"Ada","lines":[{"sku":"apple","quantity":50}],"payment":{"account":"ada"}}'
    json 201 PUT /v1/saga-definitions/parcel/1 '{"steps":[
        {"name":"pick","service":"warehouse","action":"pick","compensation":"return"},
        {"name":"seal","service":"warehouse","action":"pick","kind":"pivot","waitFor":"paid"},
        {"name":"pack","service":"warehouse","action":"pack","kind":"retriable","retry":{"forwardAttempts":1}}]}'
    json 201 PUT /v1/saga-definitions/weighed/1 '{"steps":[
        {"name":"pick","service":"warehouse","action":"pick","compensation":"return"},
        {"name":"weigh","service":"warehouse","action":"weigh","kind":"pivot","timeout":"10m"}]}'
    json 202 POST /v1/sagas '{"id":"undone","definition":"parcel","input":{"box":1}}'
    json 202 POST /v1/sagas '{"id":"stuck","definition":"parcel","input":{"box":2}}'
    json 200 POST /v1/sagas/undone/cancel '{"reason":"not wanted"}'
    await_saga completed completed
    await_saga compensated compensated
    await_saga undone compensated
}

# What 1969709 does not have. It is written twice, so that checkpoints and logs both have it.
write_later_features() { # name
    json 201 PUT "/v1/keyspaces/$1" '{"partitions":1,"retention":"365d"}'
    text 201 PUT "/v1/kv/$1/lower" 'before the split'
    text 201 PUT "/v1/kv/$1/upper" 'before the split'
    split "$1" m
    create_key "$1" "\"role\":\"writer\",\"keyspaces\":[{\"name\":\"$1\",\"prefix\":\"up\"}],\"expires\":\"90d\""
    GRAINDB_KEY=$(cat "$1.key") text 200 PUT "/v1/kv/$1/upper" 'after the split'
    text 412 PUT "/v1/kv/$1/upper" 'refused' -H 'If-None-Match: *'
    send 204 DELETE "/v1/kv/$1/lower"
    for _ in 1 2; do # the second one keeps the expiry, over two ranges
        json 200 POST /v1/transact "{\"writes\":[
            {\"increment\":{\"keyspace\":\"$1\",\"key\":\"count\",\"by\":1,\"ttl\":\"365d\"}},
            {\"increment\":{\"keyspace\":\"$1\",\"key\":\"sum\",\"by\":2,\"ttl\":\"365d\"}}]}"
    done
    "$graindb" restore full --keyspace shop --as "$1-restored"
    kept+=("/v1/kv/$1" "/v1/kv/$1/"{count,sum} "/v1/kv/$1-restored" "/v1/history/$1-restored/greeting")
    others+=("/v1/history/$1/"{lower,upper} "/v1/ring/locate?keyspace=$1&key="{lower,upper})
}

# A lease with a lock and a key of another range, and one that has ended. Leaves their ids in NAME.lease and NAME.ended.
write_leases() { # name
    local kind
    for kind in lease ended; do
        json 201 POST /v1/leases '{"ttl":"1h"}'
        jq -r .id answer >"$1.$kind"
        text 201 PUT "/v1/kv/$1/a-$kind?lease=$(cat "$1.$kind")" 'a lock' -H 'If-None-Match: *'
        text 201 PUT "/v1/kv/$1/z-$kind?lease=$(cat "$1.$kind")" 'alive'
    done
    send 200 POST "/v1/leases/$(cat "$1.lease")/renew"
    send 204 DELETE "/v1/leases/$(cat "$1.ended")"
    kept+=("/v1/kv/$1/"{a,z}-{lease,ended})
}

# Several blocks in several runs, with a newer version and a deletion above older runs.
write_runs() {
    local round key puts
    json 201 PUT /v1/keyspaces/many '{"partitions":1,"retention":"365d"}'
    for round in 1 2; do
        puts=$(jq -nc --argjson round $round '{writes: [range($round * 100; 400) |
            {put: {keyspace: "many", key: "key-\(.)", value: ("round \($round) of \(.); " * 8)}}]}')
        json 200 POST /v1/transact "$puts"
        send 204 DELETE "/v1/kv/many/key-${round}50"
        json 202 POST /v1/admin/checkpoint ''
        await_operations
    done
    split many key-300
    kept+=('/v1/kv/many?limit=1000' /v1/count/many)
    for key in 100 150 250 299 300 399; do kept+=("/v1/kv/many/key-$key" "/v1/history/many/key-$key"); done
}

app=http://127.0.0.1:$((port + 41))
start_app() { # setting...
    "${ORLEANS_APP:?}" Provider=graindb "Connection=$GRAINDB_ENDPOINT;Key=$GRAINDB_KEY" "Urls=$app" \
        SiloPort=$((port + 42)) "$@" >app.log 2>&1 &
    pids[app]=$!
    await curl -sf "$app/ready"
}

# A state, a reminder, a silo that has left, a subscription, and an event that was not delivered.
write_rows_of_providers() {
    local heard=/v1/kv/orleans-state/default/listener/waiting/heard
    start_app Faults=true
    curl -sf -X POST "$app/counters/reminded/7?publish=true" "$app/counters/reminded/reminder" || fail "the first count"
    await answers '/v1/kv/orleans-state?prefix=default/listener/' '.items | length == 1'

    # A listener that cannot read its state takes no event.
    text 201 PUT $heard 'no state'
    curl -sf -X POST "$app/counters/waiting/8?publish=true" || fail "the second count"
    end TERM app
    send 204 DELETE $heard
    await answers /v1/kv/orleans-streams \
        '.items | map(select(.key | test("/(claims|implicit|progress)/") | not)) | length == 1'
    kept+=(/v1/kv/orleans-{state,reminders,members,streams})
}

# A journaled grain with a snapshot, and an event after it.
write_events() {
    start_app Events=true SnapshotEvery=3 Orleans:ServiceId=events Orleans:ClusterId=events
    curl -sf -o answer -X POST "$app/accounts/ada/5?times=3" || fail "the first deposits"
    await answers /v1/kv/orleans-events 'any(.items[]; .key | endswith("/snapshot"))'
    curl -sf -o answer -X POST "$app/accounts/ada/7?times=1" || fail "the last deposit"
    end TERM app
    kept+=(/v1/kv/orleans-events)
}

put_order() { json "$1" PUT "/v1/kv/indexed/$2" "{\"customer\":\"$3\",\"total\":$4}"; } # status key customer total

write_index() {
    json 201 PUT /v1/keyspaces/indexed '{"splitKeys":["m"],"retention":"365d"}'
    put_order 201 refund ada -2.5
    put_order 201 large ada 100
    put_order 201 changed ada 1
    put_order 201 deleted ada 2
    put_order 201 other grace 3
    json 201 PUT /v1/keyspaces/indexed/indexes/by-total '{"fields":[{"path":"$.customer"},{"path":"$.total"}]}'
    await answers /v1/keyspaces/indexed/indexes/by-total '.state == "ready"'
    kept+=(/v1/kv/indexed)
}

change_indexed_keys() {
    put_order 201 late ada 9.9
    put_order 200 changed ada 1000
    send 204 DELETE /v1/kv/indexed/deleted
}

# Entries that only a typed query reads, and the cursor of such a query. Leaves the query and its first page in files.
write_wide_index() {
    json 201 PUT /v1/keyspaces/wide '{"splitKeys":["m"],"retention":"365d"}'
    json 201 PUT /v1/kv/wide/as-spelled '{"name":"Bob"}'
    json 201 PUT /v1/kv/wide/other-case '{"NAME":"ada"}'
    json 201 PUT /v1/kv/wide/shared '{"Name":"CLEO"}'
    json 201 PUT /v1/keyspaces/wide/indexes/by-name '{"fields":[{"path":"$.name","as":"caseless"}]}'
    await answers /v1/keyspaces/wide/indexes/by-name '.state == "ready"'
    echo '{"limit":1,"orderBy":{"path":"$.name","as":"caseless","read":{"ignoreCase":true}}}' >wide.query
    json 200 POST /v1/query/wide "$(cat wide.query)"
    jq -e 'select(.index == "by-name")' answer >wide.page || fail "the query has not used the index"
    kept+=(/v1/kv/wide)
}

# The range from h to p stays empty. So it goes when its bounds are older than the retention.
begin_merge() {
    json 201 PUT /v1/keyspaces/merged '{"partitions":1,"retention":"1m"}'
    text 201 PUT /v1/kv/merged/a 'before the empty range'
    text 201 PUT /v1/kv/merged/z 'after the empty range'
    split merged h
    split merged p
}

write_into_merged_range() {
    await answers '/v1/ranges?keyspace=merged' '.ranges | length == 2'
    text 201 PUT /v1/kv/merged/k 'a key that the last range has taken'
    kept+=(/v1/kv/merged /v1/kv/merged/k)
    others+=('/v1/ring/locate?keyspace=merged&key=k')
}

# The catalog remembers the last commit of a deleted keyspace.
write_deleted_commit() {
    json 201 PUT /v1/keyspaces/gone '{"splitKeys":["m"]}'
    json 200 POST /v1/transact '{"writes":[{"put":{"keyspace":"gone","key":"a","value":"1"}},
        {"put":{"keyspace":"gone","key":"z","value":"1"}}]}'
    send 204 DELETE '/v1/keyspaces/gone?confirm=gone'
    grep -rqF deletedcommits data || fail "the catalog has no row deletedcommits"
}

# Beside a busy key, the range of the first write stores only a pointer to the answer. Leaves the idempotency key,
# the body and the answer of such a request in files.
write_answer_pointer() {
    local attempt=0 writers=() writer
    json 201 PUT /v1/keyspaces/pointed '{"splitKeys":["m"]}'
    increments_beside_busy_key a >pointed.request
    for writer in 1 2 3 4; do
        increments_beside_busy_key "b$writer" >"writer$writer"
        (until [ -e pointed.answer ]; do transact_file "writer$writer" >/dev/null; done) &
        writers+=($!)
    done
    until grep -rqF 'answer of ' data; do
        [ $((++attempt)) -le 200 ] || { touch pointed.answer && fail "no answer was stored at the busy range"; }
        echo "pointer-$attempt" >pointed.id
        transact_file pointed.request -f -H "Idempotency-Key: $(cat pointed.id)" >last.answer
    done
    mv last.answer pointed.answer
    wait "${writers[@]}"
}

increments_beside_busy_key() { # key
    jq -ncj --arg key "$1" '{writes: [($key, "z") | {increment: {keyspace: "pointed", key: ., by: 1}}]}'
}

transact_file() { call /v1/transact -H 'Content-Type: application/json' --data-binary "@$1" "${@:2}"; } # file option...

# A saga that waits, and whose next step and undo need what f052d72b added.
write_saga_with_quoted_path() {
    json 201 PUT /v1/saga-definitions/labelled/1 '{"steps":[
        {"name":"pick","service":"warehouse","action":"pick","compensation":"return"},
        {"name":"label","service":"warehouse","action":"pick","kind":"pivot","waitFor":"paid",
            "input":{"to":"$.input[\"ship.to\"]"}}]}'
    local id
    for id in labelled returned; do
        json 202 POST /v1/sagas "{\"id\":\"$id\",\"definition\":\"labelled\",\"input\":{\"ship.to\":\"Ada\"}}"
        await_saga $id waiting
        others+=("/v1/sagas/$id" "/v1/sagas/$id/history")
    done
}

# A schedule that has run once leaves the inventory of its store in the catalog.
write_backup_inventory() {
    start_embedded --backups scheduled --backup-every 1h
    await grep -rqsF backupinventory data
    end TERM embedded
}

# The only run of a range is damaged on all nodes, and its key is given up. Leaves a cursor from before in a file.
write_given_up_key() {
    local range run
    GRAINDB_TESTS_RUNS=Always start_embedded
    json 201 PUT /v1/keyspaces/damaged '{"partitions":1,"retention":"365d"}'
    text 201 PUT '/v1/kv/damaged/lost?consistency=all' 'in a damaged run'
    call '/v1/watch/damaged?wait=1s' -f | jq -er .cursor >damaged.cursor
    range=$(call '/v1/ring/locate?keyspace=damaged&key=lost' | jq .range)
    json 202 POST /v1/admin/checkpoint ''
    await_operations
    end TERM embedded
    for run in data/node?/ranges/"$range"/*.run; do printf damage | dd of="$run" conv=notrunc status=none; done
    start_embedded
    await has_plan_to_give_up "$range"
    json 200 POST "/v1/ranges/$range/give-up" "$(jq -c '{confirm: .plan}' answer)"
    text 201 PUT /v1/kv/damaged/later 'after the loss'
    end TERM embedded
    kept+=(/v1/kv/damaged /v1/kv/damaged/lost)
}

# The read lets the leader find the damage. It would then wait for a repair that cannot come.
has_plan_to_give_up() { # range
    call /v1/kv/damaged/lost --max-time 2 || true
    call "/v1/ranges/$1/give-up" -X POST -o answer && jq -e '.intervals | length > 0' answer
}

# Split keys that differ from those of the creation, and keyspaces that backups save never or seldom.
write_keyspace_settings() {
    json 201 PUT /v1/keyspaces/resplit '{"splitKeys":["m"]}'
    json 200 PATCH /v1/keyspaces/resplit '{"splitKeys":["m","t"]}'
    await answers '/v1/ranges?keyspace=resplit' '.ranges | length == 3'
    json 201 PUT /v1/keyspaces/unsaved '{"partitions":1,"backups":"never"}'
    json 201 PUT /v1/keyspaces/seldom '{"family":"eventual","partitions":1,"backups":"full"}'
    text 201 PUT /v1/kv/unsaved/key 'in no backup'
    text 201 PUT '/v1/kv/seldom/key?consistency=all' 'only in the full backup'
    kept+=(/v1/kv/seldom/key)
    others+=(/v1/kv/unsaved/key)
}

# The database knows no unique rules, so only the release's client can write a reservation.
write_reservation() {
    mkdir reserve
    cat >reserve/reserve.csproj <<END
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup><TargetFramework>net11.0</TargetFramework><UseAppHost>false</UseAppHost></PropertyGroup>
  <ItemGroup><Reference Include="$(dirname "$graindb")/GrainDb.Client.dll" /></ItemGroup>
</Project>
END
    cat >reserve/Program.cs <<'END'
using var db = new GrainDb.Client.GrainDbClient(args[0]);
var users = db.Keyspace<User>("reserved").WithUnique("seat", "users/", [user => user.Team, user => user.Seat]);
await users.PutAsync("users/ada", new User("red", 7));
record User(string Team, int Seat);
END
    json 201 PUT /v1/keyspaces/reserved '{"partitions":1}'
    dotnet run --project reserve --disable-build-servers -- "$GRAINDB_ENDPOINT;Key=$GRAINDB_KEY;Timeout=60" \
        >reserve.log 2>&1 || fail "the release's client"
    kept+=(/v1/kv/reserved)
}

# A key of Data Protection, with a text that it protects in the file login.protected, and the reservation of a Key.
# The program of a release lacks GrainDb.DataProtection, so its source is compiled in, under the name that the client
# shows its internals to.
write_protection_and_reserved_key() {
    mkdir protect
    git -C "$here/../../.." archive "$release:src/DataProtection" | tar -x -C protect --wildcards '*.cs'
    cat >protect/GrainDb.DataProtection.csproj <<END
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net11.0</TargetFramework><UseAppHost>false</UseAppHost>
    <ImplicitUsings>enable</ImplicitUsings><Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup><Reference Include="$(dirname "$graindb")/GrainDb.Client.dll" /></ItemGroup>
</Project>
END
    cat >protect/Program.cs <<'END'
using GrainDb.Client;
using Microsoft.AspNetCore.DataProtection;

using var db = new GrainDbClient(args[0]);
var services = new ServiceCollection().AddSingleton(db);
services.AddDataProtection().SetApplicationName("archive").PersistKeysToGrainDb();
File.WriteAllText(args[1], services.BuildServiceProvider().GetDataProtector("login").Protect("ada"));
var badges = db.Keyspace<Badge>("reserved").WithUnique("holder", "badges/", [badge => badge.Holder]);
await badges.PutAsync("badges/1", new Badge("users/ada"));
record Badge(Key Holder);
END
    dotnet run --project protect --disable-build-servers -- "$GRAINDB_ENDPOINT;Key=$GRAINDB_KEY;Timeout=60" \
        "$PWD/login.protected" >protect.log 2>&1 || fail "the release's Data Protection"
    kept+=('/v1/kv/data-protection?prefix=data-protection/elements/')
}

# The auditor has taken three events that still wait for the absentee, whose class only the first silo has.
write_progress_of_stream() {
    local silo=(Faults=true Subscribers=true Node=c Orleans:ServiceId=progress Orleans:ClusterId=progress)
    start_app "${silo[@]}" Absentee=true
    end TERM app
    start_app "${silo[@]}"
    curl -sf -X POST "$app/numbers/0/"{1,2,3} || fail "the numbers"
    await is_audited
    end TERM app
    answers '/v1/kv/orleans-streams?prefix=progress/numbers/progress/' '.items | length == 1' >/dev/null ||
        fail "the silo has stored no progress"
}

is_audited() { [ "$(curl -s "$app/auditors/0")" = '[1,2,3]' ]; }

# The cursor of an order that has ranks and two directions, and comes from an index.
write_cursor_of_two_directions() {
    echo '{"limit":2,"orderBy":[{"path":"$.customer","ranks":{"ada":0,"grace":1},"descending":true},
        {"path":"$.total"}]}' >mixed.query
    json 200 POST /v1/query/indexed "$(cat mixed.query)"
    jq -e 'select(.index == "by-total")' answer >mixed.page || fail "the query has not used the index"
}

everything() {
    # Reads that a restored backup answers alike, and the others.
    local kept=(
        /v1/kv/{shop,hashed,again,default} '/v1/kv/shop?key64=AP-AAQ' /v1/kv/hashed/count
        /v1/kv/shop/{greeting,deleted,expired,expires,document,empty,long,with%2Fslash%20and%20%C3%A4,a,b,y,z,once,late}
        /v1/kv/carts/{one,two,deleted,expires} /v1/kv/profiles/ada /v1/crdt/{hits/home,tags/post,users/ada,flags/dark}
        /v1/inventory/apple /v1/payments/accounts/ada /v1/shipments/completed /v1/orders/{completed,compensated}
        /v1/sagas/undone /v1/sagas/{completed,undone}/history /v1/saga-definitions/parcel/1
        /v1/history/shop/{greeting,deleted,expired}
    )
    local others=(/v1/keyspaces /v1/sagas/{waits,calls} /v1/sagas/{waits,calls}/history)

    local service=http://127.0.0.1:$((port + 40)) warehouse=GrainDb__SagaServices__warehouse
    export GrainDb__SagaTargets=$service "${warehouse}__Url=$service/calls" "${warehouse}__Actions__pick=return"
    export "${warehouse}__Actions__pack=" "${warehouse}__Actions__weigh="
    python3 "$here/saga-service.py" $((port + 40)) &
    pids[service]=$!

    if ! is_first_release; then # the database is created in one process, which leaves embedded.json
        start embedded --http "http://127.0.0.1:$port"
        await_ready embedded 3
        ask_node 0
        create_key admin '"role":"admin"'
        end TERM embedded
        use_admin_key
        if has_reservations; then
            write_backup_inventory
            write_given_up_key
        fi
        export GrainDb__Backups=backups
    fi
    if has_runs; then export GRAINDB_TESTS_RUNS=Always; fi # each checkpoint flushes, however little there is
    for number in 1 2 3; do
        start_node "node$number" "$number" --membership file:table --bootstrap node1,node2,node3
    done
    for number in 1 2 3; do await_ready "node$number" 1; done
    ask_node 1

    if has_merges; then begin_merge; fi
    write_keys
    write_sagas
    if has_indexes; then write_index; fi
    if has_reservations; then write_keyspace_settings; fi
    if ! is_first_release; then
        "$graindb" backup --to full
        note full.jsonl /v1/kv/shop /v1/history/shop/greeting
        write_later_features checkpointed
    fi
    if has_runs; then
        write_leases checkpointed
        write_rows_of_providers
        write_runs
    fi
    if has_indexes; then write_events; fi
    if has_reservations; then
        write_reservation
        write_progress_of_stream
    fi
    if has_awaited_nodes; then write_protection_and_reserved_key; fi
    if has_merges; then
        write_wide_index
        write_deleted_commit
        write_answer_pointer
        write_saga_with_quoted_path
        write_into_merged_range
    fi
    json 202 POST /v1/admin/checkpoint ''

    # After the checkpoints, in the logs alone.
    text 200 PUT /v1/kv/shop/greeting 'hello 4'
    json 202 POST /v1/sagas '{"id":"waits","definition":"parcel","input":{"box":3}}'
    json 202 POST /v1/sagas '{"id":"calls","definition":"weighed","input":{"box":4}}'
    await_saga waits waiting
    await answers /v1/sagas/calls '.step == "weigh"'
    if ! is_first_release; then
        write_later_features logged
        create_key revoked '"role":"reader"'
        send 204 DELETE "/v1/admin/keys/$(jq -r .id answer)"
        others+=(/v1/admin/keys /v1/admin/audit /v1/whoami)
    fi
    if has_runs; then write_leases logged; fi
    if has_indexes; then change_indexed_keys; fi
    if has_reservations; then write_cursor_of_two_directions; fi

    # Without node3: hints for it, siblings, a value that lost, a log that is behind.
    end KILL node3
    text 201 PUT /v1/kv/carts/two 'milk'
    text 200 PUT /v1/kv/carts/two 'bread'
    text 201 PUT /v1/kv/profiles/ada 'older'
    text 200 PUT /v1/kv/profiles/ada 'newer'
    json 200 POST /v1/crdt/hits/home '{"increment":1}'
    text 201 PUT /v1/kv/shop/late 'on two nodes'

    if ! is_first_release; then
        "$graindb" backup --to incremental --since full
        note answers.jsonl "${kept[@]}"
        pack -backup answers.jsonl full.jsonl backups ./*.lease ./*.query
    else
        note answers.jsonl "${kept[@]}"
    fi
    note answers.jsonl "${others[@]}"

    # A stuck saga tries again after five minutes. It comes last, so that they are left to the test.
    json 200 POST /v1/sagas/stuck/signals/paid '{"amount":"1"}'
    await_saga stuck stuckForward
    note answers.jsonl /v1/sagas/stuck /v1/sagas/stuck/history

    # Money goes round between ranges while the nodes are killed, so some transactions end half-way. The sum stays.
    json 200 POST /v1/transact '{"writes":[{"increment":{"keyspace":"bank","key":"a","by":100}},
        {"increment":{"keyspace":"bank","key":"b","by":100}},{"increment":{"keyspace":"bank","key":"c","by":100}}]}'
    for transfer in 'a b' 'b c' 'c a' 'b a'; do
        while call /v1/transact -f -o /dev/null -H 'Content-Type: application/json' -d "{\"writes\":[
            {\"increment\":{\"keyspace\":\"bank\",\"key\":\"${transfer% *}\",\"by\":-1}},
            {\"increment\":{\"keyspace\":\"bank\",\"key\":\"${transfer#* }\",\"by\":1}}]}"; do :; done &
    done
    sleep 2
    end KILL node1 node2
    pack '' answers.jsonl ./*.key ./*.lease ./*.ended ./*.query ./*.page ./*.cursor ./pointed.* \
        ./*.protected data
}

start_founder() { # option of init...
    "$graindb" init --data data "$@"
    mv data/join.token data/admin.key .
    jq -er .record.authority.key data/founding >authority.key # with which a test prolongs the certificates
    use_admin_key
    start_node eu1 1 --region eu --advertise "$host" --cluster-port $((port + 31))
}

membership() {
    # The nodes remember each other's addresses, and call them when a test starts them. No test listens at this one.
    local host=127.54.68.1
    local join=(--join "$host:$((port + 31))" --token-file join.token)
    if has_awaited_nodes; then
        start_founder --nodes 3
        await_ready eu1 1
        ask_node 1
        text 503 PUT /v1/kv/default/early 'before the copies'
        end KILL eu1
        pack -waiting admin.key authority.key data
        rm -r data
        start_founder --nodes 3
    else
        start_founder
    fi
    start_node eu2 2 --region eu --advertise $host --cluster-port $((port + 32)) "${join[@]}"
    start_node eu3 3 --region eu --advertise $host --cluster-port $((port + 33)) "${join[@]}"
    start_node us1 4 --region us --advertise $host --cluster-port $((port + 34)) "${join[@]}"
    for node in eu1 eu2 eu3 us1; do await_ready $node 1; done
    ask_node 1
    await answers /v1/ranges \
        'all(.ranges[]; .leader == "us1" or ([.replicas[].node | select(. != "us1")] | length) == 3)'
    await_operations
    if has_awaited_nodes; then await call /v1/kv/default/first -f -X PUT -d 'after the wait'; fi

    json 201 PUT /v1/keyspaces/near '{"partitions":1,"retention":"365d","regions":{"home":"us"}}'
    json 201 PUT /v1/keyspaces/far '{"partitions":1,"retention":"365d","regions":{"home":"eu","readers":["us"]}}'
    await_operations
    text 201 PUT /v1/kv/near/greeting 'at home in us'
    text 201 PUT /v1/kv/far/greeting 'at home in eu'
    json 201 POST /v1/admin/tokens '{"name":"later"}'
    note answers.jsonl /v1/keyspaces /v1/admin/keys /v1/kv/{near,far}/greeting

    # What us1 must answer by itself. It notes every second how far its readers have come.
    ask_node 4
    await answers '/v1/kv/far?consistency=eventual' '.items | length == 1'
    sleep 3
    note alone.jsonl /v1/kv/near/greeting '/v1/kv/far/greeting?consistency=eventual'
    end KILL eu1 eu2 eu3 us1
    pack -membership answers.jsonl alone.jsonl admin.key authority.key data
}

regions() {
    start embedded --regions eu,us,ap --http "http://127.0.0.1:$port"
    await_ready embedded 3
    ask_node 1
    await_operations
    json 201 PUT /v1/keyspaces/users '{"retention":"365d","regions":{"home":"eu","survive":"region",
        "rules":[{"prefix":"us/","home":"us","readers":["ap"]}]}}'
    json 201 PUT /v1/keyspaces/moved '{"partitions":1,"retention":"365d","regions":{"home":"eu"}}'
    json 201 PUT /v1/keyspaces/bank '{"partitions":1,"retention":"365d","regions":{"home":"ap","readers":["us"]}}'
    json 201 PUT /v1/keyspaces/carts '{"family":"eventual","partitions":1,"regions":["eu","us"]}'
    await_operations
    json 200 POST /v1/transact '{"writes":[{"put":{"keyspace":"users","key":"eu/ada","value":"Ada"}},
        {"put":{"keyspace":"users","key":"us/grace","value":"Grace"}},
        {"put":{"keyspace":"moved","key":"greeting","value":"hello"}}]}'
    text 201 PUT /v1/kv/carts/one 'milk'
    "$graindb" keyspace move moved --home ap --reader eu --commit

    json 201 PUT /v1/inventory/apple '{"available":100,"price":"9.90"}'
    json 201 PUT /v1/payments/accounts/ada '{"balance":"100.00"}'
    json 202 POST /v1/orders \
        '{"id":"us:one","customer":"Ada","lines":[{"sku":"apple","quantity":2}],"payment":{"account":"ada"}}'
    await_saga us:one completed

    # A forced failover that loses the second write.
    local failover='"mode":"forced","to":"us","keyspace":"bank"' cut
    text 201 PUT /v1/kv/bank/ada 'kept'
    await answers '/v1/kv/bank?consistency=eventual' '.items | length == 1'
    json 200 POST /v1/regions/ap/failover "{$failover}"
    cut=$(jq .acceptLossAfter answer)
    text 200 PUT /v1/kv/bank/ada 'lost'
    json 202 POST /v1/regions/ap/failover "{$failover,\"acceptLossAfter\":$cut}"
    await_operations
    await answers '/v1/conflicts?keyspace=bank' '.missing == [] and (.conflicts | length) == 1'
    await answers /v1/keyspaces/system.lost '.regions.readers | length == 2'

    note answers.jsonl /v1/keyspaces /v1/kv/{users,moved,bank/ada,carts/one} /v1/history/bank/ada \
        '/v1/conflicts?keyspace=bank' /v1/orders/us:one /v1/sagas/us:one/history /v1/inventory/apple
    end KILL embedded
    pack -regions answers.jsonl --exclude=data/cluster data
}

start_embedded() { # option...
    start embedded --http "http://127.0.0.1:$port" "$@"
    await_ready embedded 3
}

# The eventual replica of node3 gets a later actor.
lose_journal() {
    text 201 PUT '/v1/kv/eventual/earlier?consistency=all' 'before a journal was lost'
    end KILL embedded
    rm data/node3/journal
    start_embedded
    await call '/v1/kv/eventual/earlier?consistency=all' -f
    await call /health/may-stop -f
    grep -qF laterActors data/node3/manifest* || fail "node3 has no later actor"
}

# All nodes start without the directory of a range whose last write is in their journals, and so park its tail.
park_tails() {
    local node
    json 201 PUT /v1/keyspaces/parked '{"partitions":1,"retention":"365d"}'
    parked=$(call '/v1/ring/locate?keyspace=parked&key=new' | jq .range)
    text 201 PUT '/v1/kv/parked/first?consistency=all' 'a first batch goes to its own file'
    text 201 PUT '/v1/kv/parked/new?consistency=all' 'only in a parked tail'
    note answers.jsonl /v1/kv/parked/{first,new}
    end KILL embedded
    for node in node{1,2,3}; do mv "data/$node/ranges/$parked" "$node.away"; done
    start_embedded
}

return_parked_range() {
    local node
    for node in node{1,2,3}; do
        mv -T "$node.away" "data/$node/ranges/$parked"
        [ "$(grep -rlF 'only in a parked tail' "data/$node")" = "data/$node/tail-$parked" ] ||
            fail "a lap ended before the tail was parked; run this again"
    done
}

journal() {
    local keyspace parked value='only in the journal'
    start_embedded
    ask_node 0
    json 201 PUT /v1/keyspaces/strong '{"partitions":1,"retention":"365d"}'
    json 201 PUT /v1/keyspaces/eventual '{"family":"eventual","partitions":1}'
    if has_merges; then
        lose_journal
        park_tails
    fi
    for keyspace in strong eventual; do
        text 201 PUT "/v1/kv/$keyspace/first?consistency=all" 'a first batch goes to its own file'
        text 201 PUT "/v1/kv/$keyspace/deleted?consistency=all" 'until the next lap'
    done
    await has_spilled 'until the next lap'

    for keyspace in strong eventual; do
        text 201 PUT "/v1/kv/$keyspace/new?consistency=all" "$value"
        send 204 DELETE "/v1/kv/$keyspace/deleted?consistency=all"
    done
    note answers.jsonl /v1/kv/{strong,eventual}/{first,new,deleted}
    end KILL embedded
    ! grep -rlF --exclude=journal "$value" data || fail "a lap ended before the kill; run this again"
    if has_merges; then return_parked_range; fi
    pack -journal answers.jsonl --exclude=data/cluster data
}

has_spilled() { [ "$(grep -rlF --include='wal-*' "$1" data | wc -l)" -ge 6 ]; } # value: in two ranges of three nodes

case $kind in
    everything | membership | regions | journal) "$kind" ;;
    *) echo "write-data.sh: $kind: must be everything, membership, regions or journal" >&2 && exit 2 ;;
esac
