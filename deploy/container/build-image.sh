#!/usr/bin/env bash
# build-image.sh ARCHIVE: builds the image graindb:latest from Debian's packages, as a file for `docker load` or
# `podman load`. It needs mmdebstrap and the .NET SDK, but no container engine and no image registry. The image is for
# this machine's processor. The program is compiled to native code, which takes minutes and up to 8 GB of memory.
#   PROGRAM=DIRECTORY   takes a program that was published with its runtime, and does not publish one
#   BASE=FILE           keeps the Debian base in that file, and uses it again when it is there. Delete it to get
#                       Debian's updates
#   MIRROR=…            where the packages come from, in a form that mmdebstrap takes
# For Linux.
set -euo pipefail
repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)

suite=trixie
user=1654 # as in Microsoft's images of .NET

fail() { echo "build-image: $*" >&2; exit 2; }
if [ $# != 1 ] || [[ $1 == -* ]]; then sed -n '2,/^set /s/^# //p' "${BASH_SOURCE[0]}" >&2; exit 2; fi
archive=$1
[ -d "$(dirname "$archive")" ] || fail "there is no directory $(dirname "$archive")"
[ -z "${PROGRAM:-}" ] || [ -f "$PROGRAM/libcoreclr.so" ] ||
    fail "$PROGRAM has no program that was published with --self-contained"
case $(uname -m) in
    x86_64) runtime=linux-x64 architecture=amd64 ;;
    aarch64) runtime=linux-arm64 architecture=arm64 ;;
    *) fail "only x86_64 and aarch64 are known" ;;
esac

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
trap 'exit 130' INT TERM

# ---- the first layer: Debian without apt. .NET needs libstdc++ and OpenSSL, and health checks need curl.

base=${BASE:-$scratch/debian.tar}
if [ ! -f "$base" ]; then
    command -v mmdebstrap >/dev/null || fail "mmdebstrap is missing; Debian and Ubuntu have a package of that name"
    account="echo 'graindb:x:$user:$user::/var/lib/graindb:/usr/sbin/nologin' >>\"\$1/etc/passwd\""
    # shellcheck disable=SC2016 # mmdebstrap gives its hooks the root as $1
    mmdebstrap --variant=essential --include=libstdc++6,libssl3t64,ca-certificates,curl --skip=output/dev \
        --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/info/*' \
        --dpkgopt='path-exclude=/usr/share/locale/*' \
        --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-include=/usr/share/doc/*/copyright' \
        --customize-hook="$account && echo 'graindb:x:$user:' >>\"\$1/etc/group\"" \
        --customize-hook='for file in hostname resolv.conf; do : >"$1/etc/$file"; done' \
        --customize-hook='find "$1" -xdev -type f -perm /6000 -exec chmod ug-s {} +' \
        "$suite" "$scratch/made.tar" ${MIRROR:+"$MIRROR"}
    # A move to another file system is a copy. One that is interrupted must not count as a base.
    mv "$scratch/made.tar" "$base.part"
    mv "$base.part" "$base"
fi

# ---- the second layer: the program, which belongs to root, and two directories of the user. A new volume there gets
# their owner.

files=$scratch/files
mkdir -p "$files"/{dev,opt,usr/local/bin,etc/graindb,var/lib/graindb}
if [ -n "${PROGRAM:-}" ]; then
    cp -r "$PROGRAM/." "$files/opt/graindb"
else
    # Without native code, a node would spend most of each start on compiling.
    dotnet publish "$repository/src/Silo" -c Release -r "$runtime" --self-contained -p:PublishReadyToRun=true \
        -p:NuGetLockFilePath=obj/native.lock.json -o "$files/opt/graindb"
fi
ln -s /opt/graindb/graindb "$files/usr/local/bin/graindb"
chmod -R u=rwX,go=rX "$files"
chmod 700 "$files/etc/graindb" "$files/var/lib/graindb"

mkdir "$scratch/image"
tar -C "$files" -cf "$scratch/image/program.tar" --sort=name --numeric-owner --owner=0 --group=0 \
    dev opt usr/local/bin/graindb
tar -C "$files" -rf "$scratch/image/program.tar" --numeric-owner --owner="$user" --group="$user" \
    etc/graindb var/lib/graindb
cp "$base" "$scratch/image/base.tar"

# ---- the archive, in the form that `docker save` writes

digest() { sha256sum "$scratch/image/$1" | cut -d ' ' -f 1; }
cat >"$scratch/image/config.json" <<JSON
{
  "architecture": "$architecture",
  "os": "linux",
  "created": "$(date -u +%FT%TZ)",
  "config": {
    "User": "$user:$user",
    "Env": ["PATH=/usr/local/bin:/usr/bin", "GrainDb__Data=/var/lib/graindb", "GrainDb__Probes=open"],
    "Entrypoint": ["graindb"],
    "Cmd": ["--http", "http://0.0.0.0:8080"],
    "WorkingDir": "/var/lib/graindb",
    "Volumes": {"/var/lib/graindb": {}},
    "ExposedPorts": {"8080/tcp": {}}
  },
  "rootfs": {"type": "layers", "diff_ids": ["sha256:$(digest base.tar)", "sha256:$(digest program.tar)"]},
  "history": [{"created_by": "Debian $suite"}, {"created_by": "GrainDb"}]
}
JSON
config=$(digest config.json).json
mv "$scratch/image/config.json" "$scratch/image/$config"
echo "[{\"Config\": \"$config\", \"RepoTags\": [\"graindb:latest\"], \"Layers\": [\"base.tar\", \"program.tar\"]}]" \
    >"$scratch/image/manifest.json"
tar -C "$scratch/image" -cf "$archive" --numeric-owner --owner=0 --group=0 \
    manifest.json "$config" base.tar program.tar
echo "$archive has graindb:latest, $(du -m --apparent-size "$archive" | cut -f 1) MB"
