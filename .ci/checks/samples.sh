#!/usr/bin/env bash
# Runs two of most samples side by side, and checks what samples/README.md promises.
# Needs `dotnet build -c Whole` first.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=.ci/programs.sh
. "$root/.ci/programs.sh"

start_sample() { # name sample settings...
    start "$1" "$root/samples/$2/bin/Debug/net11.0/$2" --contentRoot "$root/samples/$2" \
        --urls http://127.0.0.1:0 "${@:3}"
    await "$1" 'Application started'
}
address_of() { sed -n 's/.*Now listening on: //p' "$1.log" | tail -n 1; }

start_database "$root/src/Silo/bin/Debug/net11.0/graindb"
export ConnectionStrings__graindb="$database;Timeout=60"

start_sample limiter1 RateLimiter --Window 01:00:00
start_sample limiter2 RateLimiter --Window 01:00:00
one=$(address_of limiter1) two=$(address_of limiter2)
expect "20 calls with a limit of 5" "5x200 15x429" "$(statuses "$one/?[1-10]" "$two/?[1-10]")"
[[ $(ask -i "$one") =~ Retry-After:\ 3[0-9]{3} ]] || fail "the limiter does not say when the window ends"
stop limiter1
stop limiter2

start_sample worker1 Worker --Lease 00:00:02
await worker1 'wrote report'
kill -STOP "${pids[worker1]}"
start_sample worker2 Worker --Lease 00:00:02
await worker2 'wrote report'
kill -CONT "${pids[worker1]}"
await worker1 'lost the lock'
stop worker2
written=$(grep -c 'wrote report' worker1.log)
await worker1 'wrote report' $((written + 1))
stop worker1
grep -ho 'wrote report .*' worker?.log | sort -k3,3n | cut -d ' ' -f 6 | sort -nc ||
    fail "a later report has a lower fence"
expect "reports that were written twice" "" "$(grep -ho 'wrote report [0-9]*' worker?.log | sort | uniq -d)"

for silo in auction1 auction2; do
    take_port
    start_sample $silo Auction --SiloPort "$port"
done
one=$(address_of auction1)/lots/vase two=$(address_of auction2)/lots/vase
bid() { ask --retry 60 --retry-delay 1 -X POST "$1/bids?bidder=$2&amount=$3"; }
ask --fail -X PUT "$one?seconds=60"
expect "the first bid" '"accepted"' "$(bid "$one" ann 10)"
expect "the open lots" '["vase"]' "$(ask "${two%/vase}")"
crash auction1
expect "a bid after the crash" '"accepted"' "$(bid "$two" bob 20)"
expect "a lower bid" '"bid more than 20"' "$(bid "$two" ann 15)"
await auction2 'lot/vase is closed'
[[ $(ask "$two") == *'"ann","amount":10'*'"winner":"bob"'* ]] || fail "the lot has the wrong bids or winner"
expect "the states in its history" 4 "$(ask "$two/history" | grep -o '"eTag"' | wc -l)"
expect "the open lots in the end" '[]' "$(ask "${two%/vase}")"
stop auction2
stop database

unset ConnectionStrings__graindb
confine_aspire
dotnet build "$root/samples/Auction.AppHost" # the solution leaves it out
take_port
lot=http://localhost:$port/lots/clock
apphost=("$root/samples/Auction.AppHost/bin/Debug/net11.0/Auction.AppHost" --Port "$port" --DataDirectory "$PWD/lots")
start_apphost "${apphost[@]}"
await_page apphost "$lot" '"bids":\[\]'
ask --fail --retry 60 --retry-delay 1 --retry-all-errors -X PUT "$lot?seconds=3600" # the other silo may still start
expect "a bid through the AppHost" '"accepted"' "$(bid "$lot" ann 10)"
stop apphost
start_apphost "${apphost[@]}"
await_page apphost "$lot" '"ann","amount":10'
stop apphost
