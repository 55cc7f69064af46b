#!/usr/bin/env python3
"""excerpts.py PAGE FILE...: each block of C# in the page stands in one of the files, apart from its indentation."""
import re
import sys
from pathlib import Path


def flat(text):
    return '\n'.join(line.strip() for line in text.splitlines())


page, *files = map(Path, sys.argv[1:])
sources = [flat(file.read_text()) for file in files]
blocks = re.findall(r'^```csharp\n(.*?)^```', page.read_text(), re.S | re.M)
missing = [block for block in blocks if not any(flat(block) in source for source in sources)]
for block in missing:
    print(f'{page} shows code that the sample does not have:\n{block}')
sys.exit(1 if missing or not blocks else 0)
