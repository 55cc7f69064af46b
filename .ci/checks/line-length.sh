#!/usr/bin/env bash
# No line of code is longer than .editorconfig allows.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

limit=$(sed -n 's/^max_line_length = //p' .editorconfig)
code=('*.cs' '*.sh' .ci '*.go' '*.lua' '*.py' '*.js' '*.ts' '*.css')
long=$(LC_ALL=C.UTF-8 git grep -InoE "^.{$((limit + 1))}" -- "${code[@]}" | cut -d : -f 1,2) || true
[ -z "$long" ] || { echo "$long"; echo "lines of more than $limit characters: $(wc -l <<<"$long")"; exit 1; }
