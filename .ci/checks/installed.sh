#!/usr/bin/env bash
# installed.sh DIRECTORY: uses the packages there as a new user does. Commands and code come from the READMEs inside
# the packages. Addresses and the path for ARTIFACTS differ, and a fragment gets another README's program around it.
# The tutorial and the web application come from docs.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
ARTIFACTS=$(cd "$1" && pwd)
export ARTIFACTS
command -v unzip >/dev/null || { echo "unzip is missing"; exit 77; }
# shellcheck source=.ci/programs.sh
. "$root/.ci/programs.sh"
# shellcheck source=.ci/pages.sh
. "$root/.ci/pages.sh"

# NuGet never looks again at a version that it has cached. So this check has a cache of its own, and borrows only the
# packages of others.
mkdir borrowed
cache=${NUGET_PACKAGES:-$HOME/.nuget/packages}
[ ! -d "$cache" ] || find "$cache/" -mindepth 1 -maxdepth 1 ! -name 'graindb*' -exec ln -s -t borrowed {} +
export NUGET_PACKAGES=$scratch/packages NUGET_FALLBACK_PACKAGES=$scratch/borrowed
export NuGetAudit=false # as in Directory.Build.props: a feed may have no audit source

blocks() { # package language condition: the blocks of its README whose `text` meets a condition of awk
    unzip -p "$ARTIFACTS/$1".[0-9]*.nupkg '*.md' | sed "s|http://localhost:8080|${database:-}|g" |
        sed "s|\"ARTIFACTS\"|\"\$ARTIFACTS\"|" |
        awk -v fence="\`\`\`$2" '
        $0 == fence { inside = 1; text = ""; next }
        inside && /^```/ { inside = 0; if ('"$3"') { printf "%s", text; found = 1 } }
        inside { text = text $0 "\n" }
        END { if (!found) { print "the README has no such block" > "/dev/stderr"; exit 1 } }'
}

type_in() { # package word: runs the blocks of shell commands that begin with the word
    local commands
    commands=$(blocks "$1" bash "text ~ /^$2/") && timeout "$hanging_seconds" bash -euc "$commands" </dev/null
}

prints_what_it_says() { # command...: runs the client's Program.cs on an empty database
    local line
    start_database graindb
    DATABASE=$database timeout "$hanging_seconds" "$@" >"$scratch/client.log" 2>&1 || fail "the client's code failed"
    grep -q '// prints: ' Program.cs
    while IFS= read -r line; do
        grep -qxF -- "$line" "$scratch/client.log" || fail "the client's code did not print '$line'"
    done < <(sed -n 's|.*// prints: ||p' Program.cs)
    stop database
}

echo "--- the versions of dependencies"
# Pack takes them from a private item of NuGet, which another SDK may rename.
needed=$(for package in "$ARTIFACTS"/GrainDb.*.nupkg; do unzip -p "$package" '*.nuspec'; done |
    grep -E '<dependency id="(GrainDb|Microsoft\.Orleans)\.')
if grep -v -e 'id="GrainDb[^"]*" version="\[[^,"]*\]"' -e 'id="Microsoft[^"]*" version="[^"]*, 11.0.0)"' <<<"$needed"
then
    fail "these dependencies admit other versions"
fi

echo "--- the tool"
mkdir home
DOTNET_CLI_HOME=$scratch/home DOTNET_ADD_GLOBAL_TOOLS_TO_PATH=false DOTNET_GENERATE_ASPNET_CERTIFICATE=false \
    type_in graindb dotnet
DOTNET_ROOT=${DOTNET_ROOT:-$(dirname "$(readlink -f "$(command -v dotnet)")")}
export DOTNET_ROOT PATH=$scratch/home/.dotnet/tools:$PATH
start_database graindb
said=$(GRAINDB_ENDPOINT=$database type_in graindb graindb)
expect "the tool's README" hello "${said##*$'\n'}"
for page in / /console /console/main.js /docs /dashboard /metrics; do
    curl -fsSL -o /dev/null "$database$page" || fail "the tool does not serve $page"
done
stop database

echo "--- GrainDb.Client, after $SECONDS s"
mkdir "$scratch/client" && cd "$scratch/client"
type_in GrainDb.Client dotnet
blocks GrainDb.Client csharp 'text ~ /^public/' >Order.cs
blocks GrainDb.Client csharp 'text ~ /JsonSerializerContext/' >ShopJson.cs
blocks GrainDb.Client csharp 'text !~ /^public|JsonSerializerContext|builder/' | # guides.sh runs those for ASP.NET
    sed 's|GrainDbClient("[^"]*")|GrainDbClient(Environment.GetEnvironmentVariable("DATABASE")!)|' >Program.cs
dotnet build --no-restore -warnaserror
if grep -qi orleans obj/project.assets.json; then fail "the client depends on Orleans"; fi
prints_what_it_says dotnet run --no-build

echo "--- GrainDb.Client trimmed, after $SECONDS s"
cp "$root/.ci/checks/trimmed-program.cs.txt" Program.cs
# As a root, all of the client is examined, also what the program does not call.
sed -i 's|</Project>|<ItemGroup><TrimmerRootAssembly Include="GrainDb.Client" /></ItemGroup>&|' client.csproj
dotnet publish --use-current-runtime -p:PublishTrimmed=true -p:TreatWarningsAsErrors=true --output "$scratch/trimmed"
prints_what_it_says "$scratch/trimmed/client"

echo "--- GrainDb.DataProtection, after $SECONDS s"
mkdir "$scratch/keys" && cd "$scratch/keys"
blocks GrainDb.Client bash 'text ~ /^dotnet/' |
    sed '/package GrainDb.Client/{p;s/GrainDb.Client/GrainDb.DataProtection/}' | bash -eu
blocks GrainDb.DataProtection csharp 1 >Program.cs
cat >>Program.cs <<'END'
var protector = builder.Build().Services.GetDataProtector("cookies");
Console.WriteLine(builder.Configuration["cookie"] is { } text ? protector.Unprotect(text) : protector.Protect("tea"));
END
dotnet build --no-restore -warnaserror
start_database graindb
instance() { # options...: each has a home of its own, where ASP.NET would otherwise keep the keys
    HOME=$(mktemp -d -p "$scratch") ConnectionStrings__graindb=$database Logging__LogLevel__Default=None \
        timeout "$hanging_seconds" bin/Debug/net11.0/keys "$@"
}
cookie=$(instance) || fail "the example of GrainDb.DataProtection failed"
expect "the cookie of another instance" tea "$(instance "cookie=$cookie")"
stop database

echo "--- GrainDb.Testing, after $SECONDS s"
mkdir "$scratch/tests" && cd "$scratch/tests"
dotnet new console --no-restore
rm Program.cs
dotnet add package xunit.v3 --no-restore \
    --version "$(sed -n 's/.*"xunit.v3" Version="\([^"]*\)".*/\1/p' "$root/Directory.Packages.props")"
type_in GrainDb.Testing dotnet
blocks GrainDb.Testing csharp 'text !~ /TestSagaService/' >BasketTests.cs
blocks GrainDb.Testing csharp 'text ~ /TestSagaService/' >OrderTests.cs
dotnet build
timeout "$hanging_seconds" dotnet run --no-build >"$scratch/tests.log" 2>&1 ||
    fail "the example of GrainDb.Testing failed"
grep 'Total: 2,' "$scratch/tests.log" || fail "the example of GrainDb.Testing did not run"

echo "--- GrainDb.Server, after $SECONDS s"
mkdir "$scratch/silo" && cd "$scratch/silo"
type_in GrainDb.Server dotnet
take_port
blocks GrainDb.Server csharp 'text ~ /Host.Create/' |
    sed "s/UseLocalhostClustering()/UseLocalhostClustering($port, gatewayPort: 0)/" >Program.cs
dotnet build --no-restore -warnaserror
timeout "$hanging_seconds" dotnet run --no-build >"$scratch/silo.log" 2>&1 ||
    fail "the example of GrainDb.Server failed"
line=$(sed -n 's|.*// prints: ||p' Program.cs)
grep -F -- "${line:?}" "$scratch/silo.log" || fail "the example of GrainDb.Server did not print '$line'"

echo "--- GrainDb.Server beside Swashbuckle, after $SECONDS s"
"$root/.ci/checks/swashbuckle.sh"

echo "--- GrainDb.Orleans, after $SECONDS s"
visit() { # number
    start door "bin/Debug/net11.0/$(basename "$PWD")"
    await door "visit $1"
    await door 'door closed'
    crash door
}
mkdir "$scratch/door" && cd "$scratch/door"
type_in GrainDb.Orleans dotnet
start_database graindb
take_port
blocks GrainDb.Orleans csharp 'text ~ /Host.Create/' | sed "s/siloPort: 11201/siloPort: $port/" >Program.cs
dotnet build --no-restore -warnaserror
visit 1
crash database
restart_database graindb
visit 2
stop database

echo "--- the tutorial, after $SECONDS s"
"$root/.ci/checks/tutorial.sh"

echo "--- the web application, after $SECONDS s"
"$root/.ci/checks/web-application.sh"

echo "--- streams and event sourcing on the lowest Orleans, after $SECONDS s"
mkdir "$scratch/bell" && cd "$scratch/bell"
blocks GrainDb.Orleans bash 'text ~ /^dotnet/' |
    sed '/package GrainDb.Orleans/{s//&.Streaming/p;s/Streaming/EventSourcing/}' | bash -eu
lowest=$(unzip -p "$ARTIFACTS"/GrainDb.Orleans.Streaming.*.nupkg '*.nuspec' |
    sed -n 's/.*"Microsoft.Orleans.Streaming" version="\[\([^,]*\),.*/\1/p')
expect "the Orleans that the README's commands restore" "$lowest" \
    "$(sed -n 's|^ *"Microsoft.Orleans.[A-Za-z.]*/\(.*\)": {|\1|p' obj/project.assets.json | sort -u)"
start_database graindb
take_port
cp "$root/.ci/checks/lowest-orleans-program.cs.txt" Program.cs
dotnet build --no-restore -warnaserror
timeout "$hanging_seconds" bin/Debug/net11.0/bell "$database" "$port" || fail "the bell fails on Orleans $lowest"
stop database
start_database graindb
take_port
# The later blocks of the guide to streams join the program of its first one.
blocks GrainDb.Orleans.Streaming csharp 'text ~ /^builder/' >setup.txt
{
    blocks GrainDb.Orleans.Streaming csharp 'text ~ /^(var|await)/'
    code_of docs/reference/streams.md csharp
} >steps.txt
blocks GrainDb.Orleans.Streaming csharp 'text ~ /^(using|public|.Generate)/' |
    sed -e "s/11201/$port/" -e '/^builder.Logging/r setup.txt' -e '/PayAsync(30)/r steps.txt' >Program.cs
dotnet build --no-restore -warnaserror
start streams bin/Debug/net11.0/bell
while IFS= read -r line; do await streams "$line"; done < <(sed -n 's|.*// prints: ||p' Program.cs)
stop streams
start streams bin/Debug/net11.0/bell # its grains now have a token and a subscription
await streams 'the sum of 8 is 12'
await streams 'showing 50'
stop streams
if grep -F '[97' "$scratch/streams.log"; then fail "the guide to streams makes a provider warn"; fi
stop database
start_database graindb # an empty one, because both programs use the same account
take_port
blocks GrainDb.Orleans.EventSourcing csharp 'text ~ /CreateApplicationBuilder/' |
    sed "s/11201/$port/" >Program.cs
dotnet build --no-restore -warnaserror
for sum in 10 20; do
    expect "the README's journaled grain" "balance $sum" \
        "$(timeout "$hanging_seconds" bin/Debug/net11.0/bell | grep balance)"
done
stop database

echo "--- GrainDb.Aspire.Hosting, after $SECONDS s"
mkdir -p "$scratch"/house/{AppHost,Silo} && cd "$scratch/house"
confine_aspire
take_port
house=http://localhost:$port
blocks GrainDb.Aspire.Hosting xml 'text ~ /Hosting.AppHost/' >AppHost/AppHost.csproj
# The second run must find the states even without WithServiceId.
blocks GrainDb.Aspire.Hosting csharp 'text ~ /DistributedApplication/' |
    sed "s/5001/$port/; /WithServiceId/d" >AppHost/Program.cs
blocks GrainDb.Aspire.Hosting xml 'text ~ /Sdk.Web/' >Silo/Silo.csproj
blocks GrainDb.Aspire.Hosting csharp 'text ~ /WebApplication/' >Silo/Program.cs
type_in GrainDb.Aspire.Hosting dotnet
for run in 1 2; do
    start_apphost AppHost/bin/Debug/net11.0/AppHost
    await_page apphost "$house" 'the door is open'
    expect "the visits in run $run of the AppHost" "$run" "$(curl -sS -m "$hanging_seconds" -X POST "$house/visits")"
    await_page apphost "$dashboard/api/telemetry/resources" '"name":"db"[^}]*"hasTraces":true,"hasMetrics":true'
    stop apphost
done
[ -d AppHost/data/db/node3 ] || fail "the AppHost's data is not where the README says"

echo "--- its options and publishing, after $SECONDS s"
cd "$scratch/house/AppHost"
sed -i '/Aspire.Hosting.Orleans/{p;s/Orleans/Testing/}' AppHost.csproj
cp "$root/.ci/checks/aspire-program.cs.txt" Program.cs
dotnet build -warnaserror -p:RestoreAdditionalProjectSources="$ARTIFACTS"
take_port
start_apphost bin/Debug/net11.0/AppHost "$port"
await apphost 'all as expected'
wait "${pids[apphost]}"

echo "--- GrainDb.Orleans on the silo's own disk, after $SECONDS s"
cd "$scratch/silo"
take_port
graindb init --data own
own='AddGrainDb(node => (node.Node, node.DataDirectory) = ("a", "own"))'
own+=".UseGrainDbMembership(group => group.ClusterPort = $port).UseGrainDbProviders()"
sed -e '1i using GrainDb.Server;' -e "s/UseGrainDbProviders(.*)/$own/" ../door/Program.cs >Program.cs
dotnet build --no-restore -warnaserror
visit 1
visit 2

# shellcheck source=.ci/stores.sh
. "$root/.ci/stores.sh"

# Runs the example of GrainDb.Server with the node of the package's README. It saves more often, and does not end.
start_saving_silo() { # package
    mkdir -p "$scratch/$1/shop" && cd "$scratch/$1/shop"
    blocks GrainDb.Server bash 'text ~ /^dotnet/' | sed "/package GrainDb.Server/{p;s/GrainDb.Server/$1/}" | bash -eu
    take_port
    {
        blocks "$1" csharp 1 | grep '^using'
        blocks GrainDb.Server csharp 'text ~ /Host.Create/' | sed '/^builder.UseOrleans/,$d'
        echo "builder.UseOrleans(silo => { silo.UseLocalhostClustering($port, gatewayPort: 0);"
        blocks "$1" csharp 1 | sed '/^using/d; s/FromMinutes(5)/FromSeconds(10)/'
        echo '});'
        blocks GrainDb.Server csharp 'text ~ /Host.Create/' |
            sed -n 's/StopAsync/WaitForShutdownAsync/; /^using var host/,$p'
    } >Program.cs
    dotnet build --no-restore -warnaserror
    start shop bin/Debug/net11.0/shop GrainDb:Node=a GrainDb:DataDirectory=data GrainDb:Bootstrap:0=a
    await shop '7 left'
    # A backup's name has the time at which it began, so those after this name have the key.
    after=shop%2Fauto-$(date -u -d '1 second' +%Y%m%dT%H%M%S)
}

restore_silo_from() { # place
    crash shop
    GrainDb__Backups=$1 start_database graindb
    graindb restore latest --endpoint "$database"
    expect "the silo's key, restored from $1" 7 "$(graindb get stock/apple --endpoint "$database")"
    stop database
}

echo "--- GrainDb.Backups.S3, after $SECONDS s"
start_s3
start_saving_silo GrainDb.Backups.S3
await_s3 "?list-type=2&start-after=$after" '<Key>shop/auto-'
restore_silo_from s3://bucket/shop

echo "--- GrainDb.Backups.Azure, after $SECONDS s"
start_azurite
ConnectionStrings__backups=$AZURE_STORAGE_CONNECTION_STRING start_saving_silo GrainDb.Backups.Azure
await_azurite "&comp=list&marker=$after" '<Name>shop/auto-' # Azurite takes a name as the marker
restore_silo_from azure://backups/shop
