#!/usr/bin/env bash
# Follows docs/sagas.md on other ports, with a second shop beside the first. Then it kills the shop and the database.
# Needs `dotnet build -c Whole` first.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=.ci/programs.sh
. "$root/.ci/programs.sh"
# shellcheck source=.ci/pages.sh
. "$root/.ci/pages.sh"

page=docs/sagas.md
take_ports 4
database=http://127.0.0.1:$port data=$scratch/data
shop=127.0.0.1:$((port + 1)) second=127.0.0.1:$((port + 2)) partners=127.0.0.1:$((port + 3))
addresses="s|localhost:8080|$database|; s|localhost:5000|$shop|g; s|localhost:5100|$partners|g"
sed "$addresses" "$root/samples/Shop/database.json" >database.json
export ConnectionStrings__graindb="$database;Timeout=60"

start_graindb() { restart_database "$root/src/Silo/bin/Debug/net11.0/graindb" --config database.json; }
start_sample() { # name sample address
    start "$1" "$root/samples/$2/bin/Debug/net11.0/$2" --contentRoot "$root/samples/$2" --urls "http://$3"
    await "$1" 'Application started'
}
order() { # item quantity addresses...
    statuses -X PUT --json "{\"customer\":\"bob\",\"item\":\"$1\",\"quantity\":$2}" "${@:3}"
}
ends() { # addresses of orders: waits for them, and counts each status and reason
    ask --write-out '\n' "${@/%/?wait=true}" | sed 's/.*"status"://; s/[}"]//g' | sort | uniq -c | xargs
}

start_graindb
start_sample partners Shop.Partners "$partners"
start_sample shop Shop "$shop"
start_sample second Shop "$second"
follow $page 'Start a saga, and wait for its end'
follow $page 'Write a step of your own'
follow $page 'Wait for a signal'
follow $page 'Over HTTP'

expect "an order that is sent twice" "1x200 1x201" "$(order apple 1 "$shop/orders/late" "$second/orders/late")"
expect "another order with its id" 1x409 "$(order apple 2 "$shop/orders/late")"
expect "a negative quantity" 1x400 "$(order apple -1 "$shop/orders/4")"
expect "an id that no saga can have" 1x400 "$(order apple 1 "$shop/orders/a+b")"
expect "its order" 1x404 "$(statuses "$shop/orders/a+b")"
expect "cancelling a completed order, and confirming a cancelled one" 2x409 \
    "$(statuses -X POST "$shop/orders/1/cancel" "$shop/orders/3/confirm")"
expect "the id of another saga" 1x409 "$(order apple 1 "$shop/orders/reminder-1")"

expect "an order for an operator to cancel" 1x201 "$(order apple 1 "$shop/orders/stopped")"
ask --fail --json '{}' "$database/v1/sagas/stopped/cancel" >/dev/null
ask --fail "$database/v1/sagas/stopped?wait=30s" >/dev/null
expect "its confirmation" 1x409 "$(statuses -X POST "$shop/orders/stopped/confirm")"
expect "its end" "1 cancelled,reason:the shop could not accept the order" "$(ends "$shop/orders/stopped")"

ask -X POST "$second/articles/pear?add=7&price=1" >/dev/null
expect "20 buyers of 7 pears" 20x201 "$(order pear 1 "$shop/orders/p[1-10]" "$second/orders/p[11-20]")"
expect "their confirmations" 20x200 "$(statuses -X POST "$second/orders/p[1-20]/confirm")"
crash shop
crash database
start_graindb
start_sample shop Shop "$shop"
expect "their ends" "13 cancelled,reason:only 0 left of pear 7 completed,reason:null" "$(ends "$shop/orders/p[1-20]")"
expect "an order that nobody confirms" "1 completed,reason:null" "$(ends "$shop/orders/late")"
expect "the apples" '{"price":20.00,"left":6}' "$(ask "$shop/articles/apple")"
expect "the charges" 9 "$(ask "$partners/payments" | grep -o '"charged"' | wc -l)"
expect "the orders with a parcel" '"1/ship"' "$(ask "$partners/parcels" | grep -o '"[^"]*/ship"')"
for program in second shop partners database; do stop $program; done
echo "the shop works to its end"
