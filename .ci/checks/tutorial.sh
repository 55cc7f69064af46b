#!/usr/bin/env bash
# Follows docs/tutorial.md on other ports. The shop is built once, with the code of all steps.
# installed.sh runs this with `graindb` on the path, and with the packages in $ARTIFACTS.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=.ci/programs.sh
. "$root/.ci/programs.sh"
# shellcheck source=.ci/pages.sh
. "$root/.ci/pages.sh"

page=docs/tutorial.md
addresses="s|\"ARTIFACTS\"|\"\$ARTIFACTS\"|"
for shown in 808{1,2,3} 1111{1,2,3} 3000{1,2,3} 11201 5001; do
    take_port
    addresses+="; s/\b$shown\b/taken_$port/g" # marked, because the new port may be one that the page shows too
done
addresses+='; s/taken_//g'

mkdir shop && cd shop
follow $page 'Create the shop'
code=$(code_of $page csharp)
sed '/^using/,$d' <<<"$code" >Basket.cs
{ sed -n '/^app.Run/d; /^using/,$p' <<<"$code" && grep '^app.Run' <<<"$code"; } >Program.cs
dotnet build --no-restore -warnaserror

cd "$scratch"
eval "$(code_of $page bash 'Start three nodes')" >nodes.log 2>&1
pids[nodes]=$!
await nodes 'graindb ready ' 3

start shop shop/bin/Debug/net11.0/shop
await shop 'Now listening'
follow $page "Keep a grain's state"
follow $page 'Change two keys in a transaction'
stop shop
start shop shop/bin/Debug/net11.0/shop
await shop 'Now listening'
follow $page 'Find grains with a query'
follow $page 'Check out with a saga'
counters=$(sed "$addresses" <<<http://localhost:8081/dashboard/DashboardCounters)
await_page shop "$counters" '"totalActiveHostCount":3'
follow $page 'Kill a node'
await_page shop "$counters" '"totalActiveHostCount":2'
follow $page 'Restore what you deleted'
stop shop
echo "the tutorial works to its end"
