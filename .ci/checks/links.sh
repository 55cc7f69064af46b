#!/usr/bin/env bash
# Every link of a document to a file leads to one that exists, and to a heading that it has. So does every address of a
# page that is written as a path from the root, as in comments and alerts, and every address that a release has named.
# links.sh --released COMMIT adds the addresses of that release to their list instead.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

address='\b(docs|src|deploy|samples|test)/[A-Za-z0-9_./-]+\.md(#[a-z0-9_-]+)?'
released=.ci/checks/released-addresses.txt

if [ "${1:-}" = --released ]; then
    # What users keep of a release: its files for deployment, its OpenAPI document, the pages in its packages, and the
    # messages of its programs.
    {
        git grep -IohE "$address" "$2" -- deploy docs/openapi.json docs/testing.md 'src/*/README.md' ':!src/Grains'
        git grep -IhE "$address" "$2" -- 'src/*.cs' | grep -vE '^ *//' | grep -oE "$address"
    } | LC_ALL=C sort -u -o "$released" - "$released"
    exit
fi

# The anchors that GitHub gives to the headings of a document: lower case, without punctuation, hyphens for spaces.
# A heading that was renamed keeps its released anchor by a line <a id="…"></a>.
anchors() {
    sed -n 's|^<a id="\(.*\)"></a>$|\1|p' "$1"
    awk '/^```/ { fenced = !fenced } !fenced && /^#+ / { sub(/^#+ /, ""); print tolower($0) }' "$1" |
        sed 's/[^a-z0-9 _-]//g; s/ /-/g'
}

wrong=0 count=0
complain() { echo "$1"; wrong=1; }

declare -A anchors_of
has_anchor() { # file anchor
    [ -n "${anchors_of[$1]:-}" ] || anchors_of[$1]=$'\n'$(anchors "$1")$'\n'
    [[ ${anchors_of[$1]} == *$'\n'"$2"$'\n'* ]]
}

# check SOURCE TARGET FILE: the target, which the source names, lies in that file.
check() {
    count=$((count + 1))
    if [ ! -e "$3" ]; then
        complain "$1: $2 does not exist"
    elif [[ $2 == *.md#* || $2 == '#'* ]] && ! has_anchor "$3" "${2#*#}"; then
        complain "$1: $2: there is no such heading"
    fi
}

# shellcheck disable=SC2094 # check only names the document
while IFS= read -r document; do
    fenced=0
    while IFS= read -r line || [ -n "$line" ]; do
        if [[ $line == '```'* ]]; then fenced=$((1 - fenced)); fi
        [ "$fenced" = 0 ] || continue
        while [[ $line == *']('* && $line =~ \]\(([^\)\ ]+)[^\)]*\)(.*)$ ]]; do
            target=${BASH_REMATCH[1]}
            line=${BASH_REMATCH[2]}
            [[ $target =~ ^[a-z]+: ]] && continue
            file=$document
            [ -z "${target%%#*}" ] || file=${document%/*}/${target%%#*}
            check "$document" "$target" "$file"
        done
    done <"$document"
done < <(git ls-files --cached --others --exclude-standard '*.md' | sed 's|^|./|')

# This finds the list of released addresses too.
while IFS=: read -r source target; do
    check "$source" "$target" "${target%%#*}"
done < <(git grep --untracked -IoE "$address" | sort -u)
echo "$count links"
[ "$wrong" = 0 ] && [ "$count" -gt 0 ]
