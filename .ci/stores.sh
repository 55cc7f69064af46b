# shellcheck shell=bash disable=SC2154 # programs.sh sets the variables
# For checks that use programs.sh: SeaweedFS or Azurite on loopback, behind the tests' relay.

# Has the bucket `bucket`. Programs that start afterwards get its address and keys, so the SDK asks no other address.
start_s3() {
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
    await_s3 '' '200 OK' -X PUT --include
    start_relay
    export GrainDb__S3Endpoint=$relay
}

# Has the container `backups`. Programs that start afterwards get its connection string, for the same reason.
start_azurite() {
    local azurite key port
    azurite=$("$ci/azurite.sh") || fail "no Azurite: $azurite"
    take_port
    store=http://127.0.0.1:$port key=$(head -c 30 /dev/urandom | base64)
    mkdir "$scratch/azurite"
    start azurite env AZURITE_ACCOUNTS="graindb:$key" "${azurite##*$'\n'}" --disableTelemetry --skipApiVersionCheck \
        --silent --blobHost 127.0.0.1 --blobPort "$port" --location "$scratch/azurite"
    # A shared access signature of the account lets curl in. Its fields are signed in this order, each with a newline.
    signature='sp=rwdl&ss=b&srt=sco&se=2099-01-01&sv=2019-02-02&sig='$(node -p "encodeURIComponent(crypto
        .createHmac('sha256', Buffer.from('$key', 'base64'))
        .update(['graindb', 'rwdl', 'b', 'sco', '', '2099-01-01', '', '', '2019-02-02', ''].join('\n'))
        .digest('base64'))")
    await_azurite '' '201 Created' -X PUT --include
    start_relay
    export AZURE_STORAGE_CONNECTION_STRING="AccountName=graindb;AccountKey=$key;BlobEndpoint=$relay/graindb"
}

start_relay() { # sets $relay to its address. It stands before $store
    [ -d "$scratch/relay" ] || build_relay
    [ -z "${pids[relay]:-}" ] || crash relay
    start relay "$scratch/relay/bin/Debug/net11.0/relay" "$store" "${GRAINDB_FIRST_SEED:-1}"
    await relay 'listens at '
    relay=$(cut -d ' ' -f 3 "$scratch/relay.log")
}

build_relay() {
    mkdir "$scratch/relay"
    cp "$ci"/../test/{Silo.Tests/Servers/StoreRelay,Support/TestPorts,Support/Hanging}.cs "$scratch/relay"
    cp "$ci/relay-program.cs.txt" "$scratch/relay/Program.cs"
    cat >"$scratch/relay/relay.csproj" <<END
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net11.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
</Project>
END
    dotnet build "$scratch/relay" -v quiet
}

await_s3() { # query pattern options-of-curl...: waits until the bucket itself answers with the pattern
    await_page store "$store/bucket$1" "${@:2}" --aws-sigv4 aws:amz:us-east-1:s3 \
        --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD'
}

await_azurite() { # query pattern options-of-curl...: the same for the container
    await_page azurite "$store/graindb/backups?restype=container&$signature$1" "${@:2}"
}
