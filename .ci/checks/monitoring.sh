#!/usr/bin/env bash
# The alerts fire as their tests say, and the dashboard's queries are valid. DocumentedMetricsTests checks their metric
# names. Exit code 77: no promtool.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/cache.sh
cd deploy/monitoring
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# Only unpacked, because installing it would start a server. Later Debian releases have promtool in a package of its
# own.
unpack_promtool() { unpack_debian promtool 2>/dev/null || unpack_debian prometheus && [ -x usr/bin/promtool ]; }
if ! command -v promtool >/dev/null && unpacked=$(cached promtool unpack_promtool); then
    PATH=$PATH:$unpacked/usr/bin
fi
promtool --version >/dev/null || { echo "no promtool, and it cannot be installed"; exit 77; }

promtool check rules --lint-fatal alerts.yml
promtool test rules alerts.test.yml
while read -r alert; do
    grep -qw "$alert" alerts.test.yml || { echo "$alert has no test"; exit 1; }
done < <(sed -n 's/^ *- alert: //p' alerts.yml)

# promtool parses queries only in rules.
{
    printf 'groups:\n- name: dashboard\n  rules:\n'
    grep -oE '"expr": "([^"\]|\\.)*"' dashboard.json | sed 's/[$]__rate_interval/1m/g' |
        awk '{ print "  - {record: query" NR ", " $0 "}" }'
} >"$scratch/dashboard.yml"
promtool check rules "$scratch/dashboard.yml"
