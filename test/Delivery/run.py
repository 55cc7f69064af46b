#!/usr/bin/env python3
"""run.py ARCHIVE [image] [compose] [kubernetes] [systemd]: runs the command lines of deploy/ in the image, without a
container engine. Needs root."""

import importlib
import os
import signal
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
from containers import Engine, Failure, Image, run  # noqa: E402

REHEARSALS = ['image', 'compose', 'kubernetes', 'systemd']


def main(arguments):
    if (
        not arguments
        or not os.path.isfile(arguments[0])
        or not set(arguments[1:]) <= set(REHEARSALS)
        or os.geteuid() != 0
    ):
        print(__doc__, file=sys.stderr)
        return 2
    if os.getpid() != 1:
        # Nothing in these namespaces reaches another network, and all their processes, mounts and links end with this
        # one.
        os.execvp(
            'unshare',
            [
                'unshare',
                '--net',
                '--mount-proc',
                '--pid',
                '--fork',
                '--kill-child',
                sys.executable,
                __file__,
                *arguments,
            ],
        )
    # Process 1 gets only the signals that it handles, and a time limit ends the run with this one.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))
    run('mount', '-t', 'tmpfs', 'tmpfs', '/run')
    run('ip', 'link', 'set', 'lo', 'up')
    with tempfile.TemporaryDirectory() as scratch:
        image = Image(arguments[0], Path(scratch, 'root'))
        for subnet, name in enumerate(arguments[1:] or REHEARSALS):
            print(name, flush=True)
            engine = Engine(image, Path(scratch, name), subnet)
            try:
                importlib.import_module(name).rehearse(engine)
            except Failure as failure:
                for container in engine.containers[-6:]:
                    print(f'--- {container.name} at {container.address}', *container.log.splitlines()[-15:], sep='\n')
                print(f'FAILED: {failure}')
                return 1
            finally:
                for container in engine.containers:
                    if container.running:
                        container.kill()
    return 0


sys.exit(main(sys.argv[1:]))
