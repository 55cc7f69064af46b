# shellcheck shell=bash disable=SC2154 # programs.sh sets the variables
# For checks that use programs.sh: SeaweedFS on loopback, with the bucket `bucket`, behind the tests' relay.

start_store() { # programs that start afterwards get its address and keys, so the AWS SDK asks no other address
    local weed name port ports=()
    weed=$("$ci/seaweedfs.sh") || fail "no S3 server: $weed"
    for name in {master,volume,filer,s3}.port{.grpc,}; do
        take_port
        ports+=("-$name=$port")
    done
    store=http://127.0.0.1:$port
    export AWS_EC2_METADATA_DISABLED=true
    export AWS_ACCESS_KEY_ID=TESTKEYID AWS_SECRET_ACCESS_KEY=$SRANDOM$SRANDOM AWS_SESSION_TOKEN=
    mkdir "$scratch/store"
    start store "${weed##*$'\n'}" -logtostderr server -dir="$scratch/store" -ip{,.bind}=127.0.0.1 "${ports[@]}" \
        -master.telemetry=false -master.electionTimeout=1s -volume.max=32 -volume.minFreeSpace=0 \
        -s3 -s3.port.iceberg=0 -s3.localSocket="$scratch/s3.sock" -filer.localSocket="$scratch/filer.sock"
    await_store '' '200 OK' -X PUT --include
    start_relay
}

start_relay() {
    mkdir "$scratch/relay"
    cp "$ci"/../test/{Silo.Tests/Servers/S3Relay,Support/TestPorts,Support/Hanging}.cs "$scratch/relay"
    cp "$ci/s3-relay-program.cs.txt" "$scratch/relay/Program.cs"
    cat >"$scratch/relay/relay.csproj" <<END
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
</Project>
END
    dotnet build "$scratch/relay" -v quiet
    start relay "$scratch/relay/bin/Debug/net10.0/relay" "$store" "${GRAINDB_FIRST_SEED:-1}"
    await relay 'listens at '
    GrainDb__S3Endpoint=$(cut -d ' ' -f 3 "$scratch/relay.log")
    export GrainDb__S3Endpoint
}

await_store() { # query pattern options-of-curl...: waits until the bucket itself answers with the pattern
    await_page store "$store/bucket$1" "${@:2}" --aws-sigv4 aws:amz:us-east-1:s3 \
        --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD'
}
