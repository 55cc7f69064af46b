#!/usr/bin/env bash
# Git knows every script as executable that begins with `#!/usr/bin/env`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

wrong=0
while read -r mode _ _ file; do
    [ "$mode" = 100755 ] || [[ $(head -n 1 "$file") != '#!/usr/bin/env '* ]] ||
        { echo "$file is not executable"; wrong=1; }
done < <(git ls-files --stage '*.sh' '*.py' .ci)
exit "$wrong"
