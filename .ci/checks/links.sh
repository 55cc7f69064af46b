#!/usr/bin/env bash
# Every link of a document to a file leads to one that exists, and to a heading that it has.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

# The anchors that GitHub gives to the headings of a document: lower case, without punctuation, hyphens for spaces.
anchors() {
    awk '/^```/ { fenced = !fenced } !fenced && /^#+ / { sub(/^#+ /, ""); print tolower($0) }' "$1" |
        sed 's/[^a-z0-9 _-]//g; s/ /-/g'
}

wrong=0 count=0
complain() { echo "$1"; wrong=1; }
while IFS= read -r document; do
    fenced=0
    while IFS= read -r line || [ -n "$line" ]; do
        if [[ $line == '```'* ]]; then fenced=$((1 - fenced)); fi
        [ "$fenced" = 0 ] || continue
        while [[ $line =~ \]\(([^\)\ ]+)[^\)]*\)(.*)$ ]]; do
            target=${BASH_REMATCH[1]}
            line=${BASH_REMATCH[2]}
            [[ $target =~ ^[a-z]+: ]] && continue
            count=$((count + 1))
            file=$document
            [ -z "${target%%#*}" ] || file=${document%/*}/${target%%#*}
            if [ ! -e "$file" ]; then
                complain "$document: $target does not exist"
            elif [[ $target == *.md#* || $target == '#'* ]] &&
                ! grep -qxF -- "${target#*#}" <<<"$(anchors "$file")"; then
                complain "$document: $target: there is no such heading"
            fi
        done
    done <"$document"
done < <(git ls-files --cached --others --exclude-standard '*.md' | sed 's|^|./|')
echo "$count links"
[ "$wrong" = 0 ] && [ "$count" -gt 0 ]
