#!/usr/bin/env bash
# The streams of this checkout beside those of a release, in turn in one run.
#
#   dotnet build && test/Measure/compare-streams.sh "$(.ci/build-release.sh COMMIT app | tail -n 1)"
#
# Each side is one silo with 64 publishers, on one server of one node. Prints the events a second with one stream and
# with 10 000 (STREAMS), and the processor time of silo and node for an event: medians of ROUNDS (5) rounds of 20 000
# events, after WARM (2) rounds. With AWAY=N it prints instead each silo's heap, after each of N times 50 000 events for
# a subscriber that fails. BASE_PORT (28900).
# For Linux.
set -euo pipefail

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
release=$(cd "$(dirname "${1:?the GrainDb.OrleansApp of a release}")" && pwd)
base=${BASE_PORT:-28900}
declare -A port=([release]=$((base + 2)) [today]=$((base + 4)))
# shellcheck source=test/Measure/compare/peers.sh
. "$repository/test/Measure/compare/peers.sh"

# Both sides run one program, which is compiled against the release.
mkdir "$scratch/source"
cp "$repository/test/Measure/compare/streams.cs.txt" "$scratch/source/Program.cs"
cat >"$scratch/source/streams.csproj" <<END
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net11.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <ServerGarbageCollection>false</ServerGarbageCollection>
    <InvariantGlobalization>true</InvariantGlobalization>
    <RunAnalyzers>false</RunAnalyzers>
    <NuGetAudit>false</NuGetAudit>
  </PropertyGroup>
  <ItemGroup>
    $(printf '<PackageReference Include="Microsoft.Orleans.%s" Version="10.4.2" />' Server Streaming Reminders)
    $(printf '<Reference Include="%s" />' "$release"/GrainDb.{Client,Orleans,Orleans.Streaming}.dll)
    <PackageReference Include="System.IO.Hashing" Version="11.0.1" />
    <RuntimeHostConfigurationOption Include="System.Threading.ThreadPool.UnfairSemaphoreSpinLimit" Value="0" />
  </ItemGroup>
</Project>
END
dotnet build "$scratch/source" -c Release -o "$scratch/release" -v quiet >&2
cp -r "$scratch/release" "$scratch/today"
cp "$repository"/src/Streaming/bin/Debug/net11.0/GrainDb.{Client,Orleans,Orleans.Streaming}.dll "$scratch/today"

ask() { curl -fsS --max-time 300 "http://127.0.0.1:${port[$1]}/$2"; }

start db "$repository/src/Silo/bin/Debug/net11.0/graindb" --nodes 1 --data "$scratch/db" --http "http://127.0.0.1:$base"
await curl -fs "http://127.0.0.1:$base/health/ready"
for side in release today; do
    start "$side" env -C "$scratch/$side" ./streams "http://127.0.0.1:$base" "${port[$side]}" $((port[$side] + 1))
    await ask "$side" heap
    ask "$side" "subscribe?streams=$((${AWAY:-0} ? 1 : 10000))"
done

if [ -n "${AWAY:-}" ]; then
    for round in $(seq "$AWAY"); do
        for side in today release; do ask "$side" 'away?streams=1&events=50000'; done
        sleep 12 # rows are parked after 10 s
        echo "$((round * 50000)) events wait: release $(ask release heap) KiB, today $(ask today heap) KiB"
    done
    SECONDS=0
    ask today 'rate?streams=1&events=1' >/dev/null
    echo "today's silo has delivered them after $SECONDS s"
    exit
fi

spent() { echo $(($(microseconds "$1") + $(microseconds db))); }

for streams in ${STREAMS:-10000 1}; do
    for round in $(seq $((1 - ${WARM:-2})) "${ROUNDS:-5}"); do
        for side in $(rotated "${round#-}" release today); do
            before=$(spent "$side")
            rate=$(ask "$side" "rate?streams=$streams&events=20000")
            sleep 1 # the last rows are deleted
            echo "$rate $((($(spent "$side") - before) / 20000))" >>"$scratch/$side $streams $((round > 0))"
        done
    done
    for side in release today; do
        file="$scratch/$side $streams"
        echo "$streams streams, $side: $(median "$file 1" 1) a second, $(median "$file 1" 2) µs" \
            "($(paste -sd , "$file 1"); before: $(paste -sd , "$file 0"))"
    done
done
