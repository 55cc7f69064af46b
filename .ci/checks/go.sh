#!/usr/bin/env bash
# gofmt and go vet find nothing in the client that compares with etcd. Exit code 77: go or the sources of etcd's client
# are missing.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/cache.sh
cd test/Measure/compare/client

# Debian's sources of etcd's client. Installed, they would bring 140 packages, systemd among them; here they are only
# unpacked.
sources=(
    golang-etcd-server-dev golang-google-grpc-dev golang-google-genproto-dev golang-github-gogo-protobuf-dev
    golang-github-golang-protobuf-1-3-dev golang-github-coreos-go-semver-dev golang-github-coreos-go-systemd-dev
    golang-github-coreos-pkg-dev golang-github-google-uuid-dev golang-go.uber-atomic-dev golang-go.uber-multierr-dev
    golang-go.uber-zap-dev golang-golang-x-net-dev golang-golang-x-sys-dev golang-golang-x-text-dev
)

command -v go >/dev/null || { echo "no go, and it cannot be installed"; exit 77; }
unformatted=$(gofmt -l .)
[ -z "$unformatted" ] || { echo "not as gofmt has it: $unformatted"; exit 1; }

# At a fixed path, they also let Go use its cache of what it has compiled.
unpacked=$(cached etcd-client unpack_debian "${sources[@]}") ||
    { echo "gofmt finds nothing; no go vet without the sources of etcd's client, which Debian has"; exit 77; }
GO111MODULE=off GOPATH=$unpacked/usr/share/gocode go vet .
