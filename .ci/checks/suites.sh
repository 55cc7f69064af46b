#!/usr/bin/env bash
# Every test that .ci/run leaves out or shortens is in a suite of .ci/long, and all that .ci/suites names exists.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/suites.sh

wrong=0
refuse() { echo "$*" && wrong=1; }

in_suites=$(for suite in $(suite_names); do files_of "$suite"; done)
for file in $(long_files test); do
    grep -qxF "$file" <<<"$in_suites" || refuse "$file is in no suite of .ci/suites"
    [ -n "$(queries_of "$file")" ] || refuse "$file has no public class named …Tests or …Properties for a suite to run"
    ! grep -qE '\bExplicit *= *true' "$file" || refuse "$file has an explicit test, which no suite runs; use LongFact"
done
for suite in $(suite_names); do
    [ -n "$(lines_of "$suite" about)" ] || refuse "suite $suite has no line about, which says what it tests"
    while read -r path; do
        [ -n "$(git ls-files --cached --others --exclude-standard -- "$path")" ] ||
            refuse "suite $suite names $path, which matches no file"
    done < <(values_of "$suite" tests)
    while read -r file method; do
        [ "$(grep -cE "^    public .* $method\w*\(" "$file")" = 1 ] ||
            refuse "suite $suite names $method, with which not exactly one test of $file begins"
    done < <(lines_of "$suite" case)
done
[ -n "$in_suites" ] || refuse "no suite has tests"
exit "$wrong"
