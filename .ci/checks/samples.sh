#!/usr/bin/env bash
# Runs two of each sample side by side, and checks what samples/README.md promises. Needs `dotnet build -c Whole` first.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=.ci/programs.sh
. "$root/.ci/programs.sh"

start_sample() { # name sample settings...
    start "$1" "$root/samples/$2/bin/Debug/net11.0/$2" --contentRoot "$root/samples/$2" \
        --urls http://127.0.0.1:0 "${@:3}"
    await "$1" 'Application started'
}
address_of() { sed -n 's/.*Now listening on: //p' "$1.log" | tail -n 1; } # a shop's node listens first
ask() { curl --no-progress-meter --max-time "$hanging_seconds" "$@"; }
statuses() { # curl's arguments: sends all requests at once, and counts each status, as in "5x200 15x429"
    ask --parallel --parallel-immediate --write-out '%{stderr}%{http_code}\n' "$@" 2>&1 >/dev/null |
        sort | uniq -c | awk '{ print $1 "x" $2 }' | paste -sd ' '
}
order() { statuses -X PUT -H 'Content-Type: application/json' -d "{\"item\":\"apple\",\"quantity\":$1}" "${@:2}"; }
reserve() { ask -X PUT -H 'Content-Type: application/json' -d "{\"item\":\"pear\",\"quantity\":$1}" "$2" >/dev/null; }

take_port
shop=(--SiloPort "$port")
take_port
shop+=(--GrainDb:HttpPort "$port" --GrainDb:DataDirectory "$scratch/shop" --GrainDb:Timeout 00:01:00)
export ConnectionStrings__graindb="http://127.0.0.1:$port;Timeout=60"

start_sample shop1 Shop "${shop[@]}"
start_sample shop2 Shop --HasNode false
one=$(address_of shop1) two=$(address_of shop2)
expect "a delivery" '{"item":"apple","left":10}' "$(ask -X POST "$one/stock/apple?add=10")"
start feed curl -sN "$two/stock"
await feed '"left":10}'
expect "an order that is sent twice" "1x200 1x201" "$(order 3 "$one/orders/4711" "$two/orders/4711")"
expect "another order with its id" 1x422 "$(order 1 "$one/orders/4711")"
expect "a negative quantity" 1x400 "$(order -1 "$one/orders/4712")"
expect "20 buyers of 7 apples" "7x201 13x409" "$(order 1 "$one/orders/[1-10]" "$two/orders/[11-20]")"
expect "the page and the order" 2x200 "$(statuses "$one/" "$one/orders/4711")"
await feed '"left":0}'
expect "the live stock" "10 7 6 5 4 3 2 1 0" "$(sed -n 's/.*"left":\(.*\)}/\1/p' feed.log | paste -sd ' ')"

ask -X POST "$two/stock/pear?add=100" >/dev/null
reserve 20 "$one/reservations/paid"
reserve 30 "$two/reservations/cancelled"
await feed '"pear","left":50}'
crash shop1
start_sample shop1 Shop "${shop[@]}"
[[ $(ask -X POST "$two/reservations/paid/payment") == *'"completed"'* ]] || fail "a paid reservation is not sold"
expect "its order" '{"item":"pear","quantity":20}' "$(ask "$two/orders/paid")"
expect "cancelling it" 1x409 "$(statuses -X DELETE "$two/reservations/paid")"
[[ $(ask -X DELETE "$two/reservations/cancelled") == *'"compensated"'* ]] || fail "a reservation is not cancelled"
expect "the stock after both" '{"item":"pear","left":81}' "$(ask -X POST "$two/stock/pear?add=1")"
stop shop2
stop shop1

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
