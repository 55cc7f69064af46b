#!/usr/bin/env bash
# Follows docs/web-application.md on other ports, west of Greenwich, and kills the database and the tracker.
# installed.sh runs this with `graindb` on the path, and with the packages in $ARTIFACTS.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=.ci/programs.sh
. "$root/.ci/programs.sh"
# shellcheck source=.ci/pages.sh
. "$root/.ci/pages.sh"

page=docs/web-application.md
export TZ=America/New_York
take_port
tracker=localhost:$port
take_port
next=localhost:$port
addresses="s|CLONE/artifacts|\$ARTIFACTS|; s|CLONE|\$root|; s|localhost:5000|$tracker|; s|localhost:5001|$next|"

start_tracker() { # [folder address]
    local name=${1:-tracker}
    start "$name" "$name/bin/Debug/net11.0/tracker" --contentRoot "$scratch/$name" --urls "http://${2:-$tracker}" \
        --ConnectionStrings:graindb "$database;Timeout=60"
    await "$name" 'Now listening'
}

follow $page 'Create the project'
dotnet build tracker --no-restore -warnaserror
start_database graindb
start_tracker
follow $page 'Connect at the start'
follow $page 'Sign up and log in'
follow $page 'Create and change an issue'
follow $page 'Write on a condition'

# Until its first collection a database has all changes, and after a restart it collects nothing for a minute.
curl -fsS -X POST "$database/v1/admin/gc" >/dev/null
expect "the feed of yesterday" 410 "$(curl -s -m "$hanging_seconds" -o /dev/null -w '%{http_code}' "$tracker/feed" \
    -H "Last-Event-ID: $(date -u -d '-1 day' +%FT%TZ)")"

crash tracker
crash database
restart_database graindb
start_tracker
follow $page 'Filter, sort and page a list'
follow $page 'Jump to a page number'
follow $page 'Count and group'

# A page gets what has changed since its list. When it connects again it gets what it has missed, and nothing twice.
feed="$tracker/feed?from="$(sed 's/.*"asOf":"\([^"]*\)".*/\1/' page.json)
curl -fsS "$tracker/issues" --json '{"title":"After the list"}' >/dev/null
start feed curl -sN "$feed"
await feed 'id: '
crash feed
expect "the first event" 1 "$(grep -c '"title":"After the list"' feed.log)"
last=$(sed -n 's/^id: //p' feed.log)
curl -fsS "$tracker/issues" --json '{"title":"Missed"}' >/dev/null
start feed curl -sN "$feed" -H "Last-Event-ID: $last"
await feed '"title":"Missed"'
expect "the events after the last id" 1 "$(grep -c '^data: ' feed.log)"

follow $page 'Release a change'
dotnet build next --no-restore -warnaserror
start_tracker next "$next"
follow $page 'Use both releases'
stop next
stop tracker
stop database

follow $page 'Test it'
echo "the web application works to its end"
