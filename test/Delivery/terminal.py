"""The shell of somebody who follows docs/operations/deploy.md, in a directory with a copy of the manifests."""

import re
import select
import shutil
import subprocess

from containers import DEPLOY, MANUAL, Failure

HANGING_SECONDS = 480  # restart.sh is one line


def section(heading):
    return re.search(rf'^#+ {re.escape(heading)}\n(.*?)^#+ ', MANUAL, re.M | re.S)[1]


def blocks(heading):
    """The lines of each block of code under that heading."""
    return [block.splitlines() for block in re.findall(r'^```\n(.*?)^```', section(heading), re.M | re.S)]


class Terminal:
    def __init__(self, directory):
        self.directory = directory
        shutil.copytree(DEPLOY / 'kubernetes', directory / 'deploy/kubernetes')
        self._transcript = directory / 'transcript'
        self._transcript.touch()
        self._shell = subprocess.Popen(
            ['bash', '-o', 'pipefail'], cwd=directory, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )

    def transcript(self):
        return self._transcript.read_text()

    def attempt(self, line):
        """Returns the exit code, and what was printed meanwhile."""
        with self._transcript.open('a') as transcript:
            transcript.write(f'$ {line}\n')
        before = len(self.transcript())
        self._shell.stdin.write(f'{{ {line}\n}} </dev/null >>transcript 2>&1; echo $?\n')
        self._shell.stdin.flush()
        if not select.select([self._shell.stdout], [], [], HANGING_SECONDS)[0]:
            raise Failure(f'`{line}` did not end within {HANGING_SECONDS} s')
        return int(self._shell.stdout.readline()), self.transcript()[before:]

    def type(self, *lines):
        """Each line follows the one before at once, as when a block is pasted. Returns what the last has printed."""
        for line in lines:
            code, printed = self.attempt(line)
            if code != 0:
                raise Failure(f'`{line}` ended with exit code {code}: {printed}')
            command, _, comment = line.partition(' # ')
            if comment == 'then again, with --confirm PLAN':
                printed = self.type(command.strip() + ' ' + re.search(r'--confirm \w+', printed)[0])
        return printed

    def end_background(self):
        self.attempt('kill $(jobs -p) 2>/dev/null; wait')

    def edit(self, manifest, pattern, replacement):
        path = self.directory / 'deploy/kubernetes' / manifest
        text, count = re.subn(pattern, replacement, path.read_text())
        if count != 1:
            raise Failure(f'{manifest} has {pattern} {count} times')
        path.write_text(text)
