#!/usr/bin/env bash
# Builds the image, and runs the command lines of deploy/ in it (run.py). Needs root, and no container engine.
# The Debian base stays in artifacts/delivery for the next run. Its packages come from MIRROR, or else from the mirror
# of Debian that apt uses here.
# The last line is `N passed, N failed`, and the first check that fails ends the run. Exit code 77: something is
# missing, and the last line says what.
# For Linux.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

[ $# = 0 ] || { echo "usage: run.sh"; exit 2; }
missing() { echo "$*"; exit 77; }

[ "$(id -u)" = 0 ] || missing "needs root"
for program in dotnet curl ip unshare nsenter; do
    command -v "$program" >/dev/null || missing "no $program"
done
unshare --net --mount-proc --pid --fork true || missing "no right to make namespaces"

# Debian's python3-yaml serves only Debian's Python, which may not be the first on the PATH.
python=
for candidate in python3 /usr/bin/python3; do
    if "$candidate" -c 'import yaml' 2>/dev/null; then python=$candidate; break; fi
done
[ -n "$python" ] || missing "no Python with PyYAML"

# Named after the script that makes it, so that a change to that script is tested with a new base.
kept=artifacts/delivery
base=$kept/debian-$(sha256sum deploy/container/build-image.sh | cut -c 1-12).tar
if [ ! -f "$base" ]; then
    command -v mmdebstrap >/dev/null || missing "no mmdebstrap"
    # shellcheck disable=SC2016 # apt fills in the field
    MIRROR=${MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | sed -n 1p)} || :
    [ -n "$MIRROR" ] || missing "apt knows no mirror of Debian; run apt-get update, or set MIRROR"
    export MIRROR
    rm -rf "${kept:?}"/*
    mkdir -p "$kept"
fi

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
trap 'exit 130' INT TERM

# Leave no build servers behind. A caller that names a compiler server ends it.
export MSBUILDDISABLENODEREUSE=1
[ -n "${SharedCompilationId:-}" ] || export UseSharedCompilation=false

if ! BASE=$base deploy/container/build-image.sh "$scratch/graindb.tar"; then
    echo "FAILED: the image was not built"
    echo "0 passed, 1 failed"
    exit 1
fi
echo "  ok  the image is built ($SECONDS s)" | tee "$scratch/log"

failed=0
TMPDIR=$scratch "$python" test/Delivery/run.py "$scratch/graindb.tar" 2>&1 | tee -a "$scratch/log" || failed=1
echo "$(grep -c '^  ok  ' "$scratch/log") passed, $failed failed"
exit "$failed"
