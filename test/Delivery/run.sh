#!/usr/bin/env bash
# run.sh [PART...]: builds the image, and runs the files of deploy/ with it. run.py names the parts. Needs root, and
# for three of the parts podman, systemd-nspawn and micromamba. It pulls no image.
#   IMAGE=FILE          keeps the image in that file, and uses it again when it is there
#   PROGRAM=DIRECTORY   as for build-image.sh, which saves compiling to native code
#   STEPS="…"           only these steps of kubernetes.py, after the installation
#   WRITER=DIRECTORY    takes test/Tools/PodWriter from there, published with its runtime
# The archives of Debian stay in artifacts/delivery for the next run. Their packages come from MIRROR, or else from the
# mirror of Debian that apt uses here.
# The last line is `N passed, N failed`, and the first check that fails ends the run. Exit code 77: something is
# missing or the kernel refuses it, and the last line says what.
# For Linux.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

[[ ${1:-} != -* ]] || { sed -n '2,/^set /s/^# //p' test/Delivery/run.sh >&2; exit 2; }
missing() { echo "$*"; exit 77; }

[ "$(id -u)" = 0 ] || missing "needs root"
for program in dotnet curl ip unshare nsenter; do
    command -v "$program" >/dev/null || missing "no $program"
done
unshare --net --cgroup --mount-proc --pid --fork true || missing "no right to make namespaces"

# Debian's python3-yaml serves only Debian's Python, which may not be the first on the PATH.
python=
for candidate in python3 /usr/bin/python3; do
    if "$candidate" -c 'import yaml' 2>/dev/null; then python=$candidate; break; fi
done
[ -n "$python" ] || missing "no Python with PyYAML"

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
trap 'exit 130' INT TERM
: >"$scratch/log"

fail() { echo "FAILED: $*"; echo "0 passed, 1 failed"; exit 1; }

kept=$PWD/artifacts/delivery
prepare_archive() { # name: deletes the earlier archives of that name, and finds what a new one is made with
    command -v mmdebstrap >/dev/null || missing "no mmdebstrap"
    # shellcheck disable=SC2016 # apt fills in the field
    MIRROR=${MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | sed -n 1p)} || :
    [ -n "$MIRROR" ] || missing "apt knows no mirror of Debian; run apt-get update, or set MIRROR"
    export MIRROR
    mkdir -p "$kept"
    rm -f "$kept/$1"-*
}

# Leave no build servers behind. A caller that names a compiler server ends it.
export MSBUILDDISABLENODEREUSE=1
[ -n "${SharedCompilationId:-}" ] || export UseSharedCompilation=false

image=${IMAGE:-$scratch/graindb.tar}
if [ ! -f "$image" ]; then
    # Named after the script that makes it, so that a change to that script is tested with a new base.
    base=$kept/debian-$(sha256sum deploy/container/build-image.sh | cut -c 1-12).tar
    [ -f "$base" ] || prepare_archive debian
    BASE=$base deploy/container/build-image.sh "$scratch/built.tar" || fail "the image was not built"
    mv "$scratch/built.tar" "$image"
    echo "  ok  the image is built ($SECONDS s)" | tee "$scratch/log"
fi

# Debian 12, whose systemd still boots on a machine with the first version of control groups.
if [[ $# = 0 || " $* " = *" unit "* ]]; then
    host=(--variant=essential --skip=output/dev
        "--include=systemd,systemd-sysv,dbus,libstdc++6,libssl3,ca-certificates,passwd,mount,iproute2" bookworm)
    HOST_BASE=$kept/host-$(sha256sum <<<"${host[*]}" | cut -c 1-12).tar
    export HOST_BASE
    if [ ! -f "$HOST_BASE" ]; then
        prepare_archive host
        mmdebstrap "${host[@]}" "$kept/host-unfinished.tar" "$MIRROR" || fail "the host for systemd was not built"
        mv "$kept/host-unfinished.tar" "$HOST_BASE"
    fi
fi

# Debian's programs are only unpacked, because the package containerd would replace that of an installed Docker.
if [[ $# = 0 || " $* " = *" kubernetes "* ]]; then
    for program in micromamba iptables openssl; do
        command -v "$program" >/dev/null || missing "no $program"
    done
    . .ci/cache.sh
    KUBERNETES=$(cached kubernetes micromamba create -qy -p ./tools -c conda-forge \
        kubernetes-{server,node,client}=1.34 etcd)/tools || missing "conda-forge's Kubernetes was not installed"
    CONTAINERD=$(cached containerd unpack_debian containerd runc containernetworking-plugins catatonit) ||
        missing "Debian's containerd was not downloaded"
    if [ -z "${WRITER:-}" ]; then
        WRITER=$scratch/writer
        dotnet publish test/Tools/PodWriter -v q --use-current-runtime --self-contained -o "$WRITER" \
            -p:NuGetLockFilePath=obj/native.lock.json || fail "the application was not built"
    fi
    export KUBERNETES CONTAINERD WRITER
fi

code=0
TMPDIR=$scratch "$python" test/Delivery/run.py "$image" "$@" 2>&1 | tee -a "$scratch/log" || code=$?
[ "$code" != 77 ] || exit 77
echo "$(grep -c '^  ok  ' "$scratch/log") passed, $((code != 0)) failed"
exit $((code != 0))
