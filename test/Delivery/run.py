#!/usr/bin/env python3
"""run.py ARCHIVE [PART...]: runs the files of deploy/ with the image in ARCHIVE. Needs root. Without PART, all run.
  image compose systemd   their command lines in the unpacked image, without a container engine or systemd
  podman                  the image under podman
  unit                    the unit under systemd. HOST_BASE names an archive of Debian, as run.sh makes it
  kubernetes              the guide on a real Kubernetes, with the programs that run.sh provides
Exit code 77: a program is missing, or the kernel refuses it what it needs. The last line says what."""

import contextlib
import importlib
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
import cgroups  # noqa: E402
from containers import Engine, Failure, Image, Unavailable, run  # noqa: E402

SUPERVISED = ['podman', 'unit', 'kubernetes']
PARTS = ['image', 'compose', 'systemd', *SUPERVISED]


def rehearse(archive, scratch, part):
    """Runs as process 1 of the namespaces that `rehearse_apart` makes."""
    # Process 1 gets only the signals that it handles, and a time limit ends the run with this one.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))
    run('mount', '-t', 'tmpfs', 'tmpfs', '/run')
    run('ip', 'link', 'set', 'lo', 'up')
    if part in SUPERVISED:
        cgroups.mount_anew()
    engine = Engine(Image(archive, Path(scratch, 'root')), Path(scratch, part))
    try:
        importlib.import_module(part).rehearse(engine)
    except Failure as failure:
        for name, read in list(engine.logs.items())[-6:]:
            print(f'--- {name}', *read().splitlines()[-15:], sep='\n')
        print(f'FAILED: {failure}')
        return 1
    return 0


def rehearse_apart(archive, part):
    """Nothing in these namespaces reaches another network, and all their processes, mounts and links end with them."""
    print(part, flush=True)
    with (
        tempfile.TemporaryDirectory() as scratch,
        cgroups.new_groups() if part in SUPERVISED else contextlib.nullcontext([]) as groups,
    ):
        unshare = ['unshare', '--net', '--cgroup', '--mount-proc', '--pid', '--fork', '--kill-child']
        return subprocess.call(
            [*unshare, sys.executable, __file__, '--inside', archive, scratch, part],
            preexec_fn=lambda: [cgroups.join(group) for group in groups],
        )


def main(arguments):
    if arguments[:1] == ['--inside'] and os.getpid() == 1:
        return rehearse(*arguments[1:])
    if not arguments or not os.path.isfile(arguments[0]) or not set(arguments[1:]) <= set(PARTS) or os.geteuid() != 0:
        print(__doc__, file=sys.stderr)
        return 2
    # The part gets these signals too, and ends. This process must outlive it, to clean up.
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: None)
    for part in arguments[1:] or PARTS:
        if code := rehearse_apart(os.path.abspath(arguments[0]), part):
            return code
    return 0


try:
    sys.exit(main(sys.argv[1:]))
except Unavailable as reason:
    print(reason)
    sys.exit(77)
