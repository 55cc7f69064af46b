#!/usr/bin/env bash
# The alerts fire as their tests say, and the dashboard's queries are valid. DocumentedMetricsTests checks their metric
# names. Exit code 77: no promtool.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../deploy/monitoring"
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# Only unpacked, because installing it would start a server. Later Debian releases have promtool in a package of its
# own.
PATH=$PATH:$scratch/usr/bin
for package in promtool prometheus; do
    command -v promtool >/dev/null ||
        (cd "$scratch" && apt-get download -qq "$package" && dpkg -x "$package"_*.deb .) 2>/dev/null || true
done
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
