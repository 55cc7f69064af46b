#!/usr/bin/env bash
# deploy/kubernetes/restart.sh deletes each pod once, and none while another is missing or catching up. A function
# stands for kubectl, and a pause for the time in which a pod gets one state further.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
STATES=$(mktemp -d)
trap 'rm -rf "$STATES"' EXIT

kubectl() {
    case "$*" in
        get*replicas*) echo 3 ;;
        get* | wait*) echo 1 ;;
        exec*)
            case $(<"$STATES/$2"),$* in
                down,*) return 1 ;;
                behind,*may-stop) echo 503 ;;
                *) echo 200 ;;
            esac
            ;;
        delete*)
            ! grep -E 'down|behind' "$STATES"/graindb-* || { echo "$3 was deleted meanwhile"; return 1; }
            echo down >"$STATES/$3"
            echo -n "$3 " >>"$STATES/deleted"
            ;;
    esac
}

sleep() {
    [ "$1" != 30 ] || echo -n "pause " >>"$STATES/deleted"
    sed -i 's/behind/new/; s/down/behind/' "$STATES"/graindb-*
}

export STATES
export -f kubectl sleep
echo down >"$STATES/graindb-0"
echo old | tee "$STATES/graindb-1" >"$STATES/graindb-2"
deploy/kubernetes/restart.sh
[ "$(<"$STATES/deleted")" = "graindb-2 pause graindb-1 pause graindb-0 pause " ]
[ "$(sort -u "$STATES"/graindb-*)" = new ]
