#!/usr/bin/env bash
# guides.sh [PAGE...]: runs the examples of each guide on an empty database, first its C# and then its shell commands.
# The C# of some guides runs again in a silo, with the client of AddGrainDb in place of the one that the page makes.
# It uses the projects of this checkout, and needs `dotnet build src/Silo` first.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=.ci/programs.sh
. "$root/.ci/programs.sh"
# shellcheck source=.ci/pages.sh
. "$root/.ci/pages.sh"

pages=(
    src/Client/README.md
    docs/{keys,changing-classes,transactions,consistency,queries,unique-values,changes}.md
    docs/{leases,saga-steps,eventual,regions,homes}.md
    src/{Orleans,EventSourcing,Server,DataProtection,AspNetCore}/README.md
    docs/reference/{http,idempotency-keys,queries,sagas}.md
)
[ $# = 0 ] || pages=("$@")
silo_pages=()
for page in "${pages[@]}"; do
    [[ $page != docs/@(keys|changing-classes|transactions|queries|unique-values|leases|changes).md ]] ||
        silo_pages+=("$page")
done

take_ports 3 # further regions get the next ports
database=http://127.0.0.1:$port
addresses="s|\(http://\)\?localhost:8080|$database|g"
addresses+="; s|\(http://\)\?localhost:8081|http://127.0.0.1:$((port + 1))|g"
take_port
addresses+="; s|siloPort: 11201|siloPort: $port|"
addresses+="; s|UseLocalhostClustering()|UseLocalhostClustering($port, gatewayPort: 0)|"
export PATH=$root/src/Silo/bin/Debug/net11.0:$PATH GRAINDB_ENDPOINT=$database

name_of() { echo "page_${1//[^a-zA-Z0-9]/_}"; }

build() { # one program for all pages, whose argument chooses the page
    local page name project
    mkdir examples && cd examples
    for page in "${pages[@]}"; do python3 "$root/.ci/checks/guides.py" "$root/$page" "$(name_of "$page")"; done
    for page in "${pages[@]}"; do
        echo "if (args[0] == \"$page\") await Pages.$(name_of "$page").Example.RunAsync([]);"
    done >Program.cs
    for page in "${silo_pages[@]}"; do
        name=$(name_of "silo $page")
        python3 "$root/.ci/checks/guides.py" "$root/$page" "$name"
        sed -i 's/new GrainDbClient("[^"]*")/OwnSilo.Client/' "$name.cs"
        grep -qF OwnSilo.Client "$name.cs" || fail "$page makes no client that the silo's could replace"
        echo "if (args[0] == \"silo $page\") await OwnSilo.RunAsync(Pages.$name.Example.RunAsync);" >>Program.cs
    done
    cp "$root/.ci/checks/guides-silo.cs.txt" OwnSilo.cs
    sed -i "$addresses" page_* OwnSilo.cs
    {
        echo '<Project Sdk="Microsoft.NET.Sdk.Web"><PropertyGroup>'
        echo '<TargetFramework>net11.0</TargetFramework><Nullable>enable</Nullable>'
        echo '<ImplicitUsings>enable</ImplicitUsings><TreatWarningsAsErrors>true</TreatWarningsAsErrors>'
        echo '<InvariantGlobalization>true</InvariantGlobalization><NuGetAudit>false</NuGetAudit>'
        echo '<RunAnalyzers>false</RunAnalyzers><StaticWebAssetsEnabled>false</StaticWebAssetsEnabled>'
        echo '</PropertyGroup><ItemGroup>'
        for project in "$root"/src/{Client,AspNetCore,DataProtection,Server}/*.csproj \
            "$root"/src/{Orleans,Streaming,EventSourcing,Testing}/*.csproj; do
            echo "<ProjectReference Include=\"$project\" />"
        done
        echo '<PackageReference Include="Microsoft.Orleans.Server" />'
        echo '</ItemGroup></Project>'
    } >examples.csproj
    cp "$root/Directory.Packages.props" .
    dotnet build
}

has_printed() { # file: the program's output has the lines of the file, in their order
    local wanted line
    while IFS= read -r wanted <&3; do
        while IFS= read -r line; do
            if matches "$line" "$wanted"; then continue 2; fi
        done
        fail "$page: the program did not print '$wanted'"
    done 3<"$1" <"$scratch/program.log"
}

run_program() { # the C# of $page
    timeout "$hanging_seconds" "$scratch/examples/bin/Debug/net11.0/examples" "$page" \
        >"$scratch/program.log" 2>&1 </dev/null || fail "$page: the program failed"
    has_printed "$scratch/examples/$(name_of "$page").prints"
}

run() { # the examples of $page
    local files options
    files=$scratch/examples/$(name_of "$page")
    cd "$(mktemp -d -p "$scratch")"
    data=$PWD.data
    read -ra options <<<"$(sed -n 's/--data [^ ]*//; s|^dotnet run --project src/Silo -- ||p' "$root/$page")"
    restart_database graindb "${options[@]}"
    run_commands "$page" "$(<"$files.before")"
    run_program
    run_commands "$page" "$(<"$files.after")"
    crash database
}

build
for page in "${pages[@]}"; do
    echo "--- $page, after $SECONDS s"
    run
done
for page in "${silo_pages[@]/#/silo }"; do
    echo "--- $page, after $SECONDS s"
    cd "$(mktemp -d -p "$scratch")"
    run_program
done
echo "$((${#pages[@]} + ${#silo_pages[@]})) passed, 0 failed"
