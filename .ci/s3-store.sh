# shellcheck shell=bash disable=SC2154 # programs.sh sets the variables
# For checks that use programs.sh: SeaweedFS on loopback, with the bucket `bucket`.

start_store() { # programs that start afterwards get its address and keys, so the AWS SDK asks no other address
    local weed name port ports=()
    weed=$("$ci/seaweedfs.sh") || fail "no S3 server: $weed"
    for name in {master,volume,filer,s3}.port{.grpc,}; do
        take_port
        ports+=("-$name=$port")
    done
    export GrainDb__S3Endpoint=http://127.0.0.1:$port AWS_EC2_METADATA_DISABLED=true
    export AWS_ACCESS_KEY_ID=TESTKEYID AWS_SECRET_ACCESS_KEY=$SRANDOM$SRANDOM AWS_SESSION_TOKEN=
    mkdir "$scratch/store"
    start store "${weed##*$'\n'}" -logtostderr server -dir="$scratch/store" -ip{,.bind}=127.0.0.1 "${ports[@]}" \
        -master.telemetry=false -master.electionTimeout=1s -volume.max=32 -volume.minFreeSpace=0 \
        -s3 -s3.port.iceberg=0 -s3.localSocket="$scratch/s3.sock" -filer.localSocket="$scratch/filer.sock"
    await_store '' '200 OK' -X PUT --include
}

await_store() { # query pattern options-of-curl...: waits until the bucket answers with the pattern
    await_page store "$GrainDb__S3Endpoint/bucket$1" "${@:2}" --aws-sigv4 aws:amz:us-east-1:s3 \
        --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD'
}
