#!/usr/bin/env bash
# A silo, a test cluster and a host of the API run beside each Swashbuckle, whatever its version of Microsoft.OpenApi.
# installed.sh runs this with the packages in $ARTIFACTS, and with a NuGet cache of its own.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=.ci/programs.sh
. "$root/.ci/programs.sh"

version=$(sed -n 's|.*<Version>\(.*\)</Version>|\1|p' "$root/Directory.Build.props")
mkdir shop && cd shop
cp "$root/.ci/checks/swashbuckle-program.cs.txt" Program.cs

reference() { echo "<PackageReference Include=\"$1\" Version=\"$2\" />"; }

build() { # references...
    cat >shop.csproj <<END
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net11.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup>$(reference GrainDb.Server "$version") $(reference GrainDb.Testing "$version") $*</ItemGroup>
</Project>
END
    rm -rf bin obj
    dotnet build -warnaserror -p:RestoreAdditionalProjectSources="$ARTIFACTS" >"$scratch/build.log" 2>&1
}

works_with() { # references...
    echo "with $*, after $SECONDS s"
    build "$@" || fail "the application does not build"
    for host in silo api; do
        take_ports 3
        timeout "$hanging_seconds" bin/Debug/net11.0/shop "$port" "$(mktemp -d -p "$scratch")" $host \
            >"$scratch/shop.log" 2>&1 || fail "the application failed as $host"
        grep -x 'all as expected' "$scratch/shop.log" || fail "the application did not reach its end as $host"
    done
}

works_with "$(reference Swashbuckle.AspNetCore 6.9.0)"
works_with "$(reference Swashbuckle.AspNetCore 10.3.1)" "$(reference Microsoft.AspNetCore.OpenApi 10.0.12)"
works_with "$(reference Swashbuckle.AspNetCore 11.0.1)"
