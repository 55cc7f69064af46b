#!/usr/bin/env bash
# restart.sh [options of kubectl]: replaces the pods of graindb.yaml one after the other, so that they take a new image
# or new settings. It deletes a pod only while all pods say that a node may stop, and waits for that without a limit.
# You may interrupt it, and run it again.
# For Linux.
set -euo pipefail
kubectl=(kubectl "$@")

field() { "${kubectl[@]}" get statefulset graindb -o "jsonpath={$1}"; }

probe() { # pod path: prints the HTTP status, or nothing
    "${kubectl[@]}" exec "$1" -c graindb -- curl --silent --insecure --max-time 15 --output /dev/null \
        --write-out '%{http_code}' "https://localhost:8080/health/$2" 2>/dev/null || true
}

agrees() { [ "$(probe "$1" may-stop)" = 200 ]; } # pod

all_agree() {
    local ordinal
    for ((ordinal = 0; ordinal < pods; ordinal++)); do
        agrees "graindb-$ordinal" || { echo "waiting for graindb-$ordinal; 'graindb status' tells why"; return 1; }
    done
}

wait_for() { until "$@"; do sleep 3; done; }

pods=$(field .spec.replicas)
generation=$(field .metadata.generation)
# Else the controller could make the first pod from the old template.
"${kubectl[@]}" wait "--for=jsonpath={.status.observedGeneration}=$generation" statefulset/graindb
for ((next = pods - 1; next >= 0; next--)); do
    wait_for all_agree
    "${kubectl[@]}" delete pod "graindb-$next" # returns when the old pod is gone
    wait_for all_agree
    sleep 30 # caches of DNS may still have the old pod's address
done
wait_for all_agree
echo "all $pods pods are replaced"
