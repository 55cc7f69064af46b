"""Control groups for podman, systemd and the kubelet. They put theirs at the root, so they get a root of their own."""

import contextlib
import os
from pathlib import Path

from containers import Unavailable, run

ROOT = Path('/sys/fs/cgroup')


def is_unified():
    """Whether the machine has only version 2, with all controllers in one hierarchy."""
    return (ROOT / 'cgroup.controllers').exists()


def hierarchies():
    """Yields the mount point of each hierarchy, its controllers (none in version 2), and this process's group."""
    for line in Path('/proc/self/cgroup').read_text().splitlines():
        _, controllers, group = line.split(':', 2)
        mount = ROOT if is_unified() else ROOT / (controllers.removeprefix('name=') or 'unified')
        if os.path.ismount(mount):
            yield mount, controllers, mount / group.lstrip('/')


def join(group):
    (group / 'cgroup.procs').write_text('0')


def join_leaf(name):
    """Version 2 lets only a group without processes pass controllers on, so each program needs a group of its own."""
    if is_unified():
        (ROOT / name).mkdir()
        join(ROOT / name)


@contextlib.contextmanager
def new_groups():
    """Yields a new group in each hierarchy. Removes them afterwards, with the groups below them."""
    groups = []
    try:
        try:
            for mount, controllers, own in hierarchies():
                # In version 2, a group that has processes cannot pass controllers on to its children.
                parent = own.parent if is_unified() and own != mount else own
                group = parent / f'graindb-delivery-{os.getpid()}'
                group.mkdir()
                groups.append(group)
                if 'cpuset' in controllers:
                    for name in ('cpuset.cpus', 'cpuset.mems'):
                        (group / name).write_text((parent / name).read_text())
        except OSError as error:
            raise Unavailable(f'no control group can be made: {error}') from error
        yield groups
    finally:
        for group in groups:
            for directory, _, _ in os.walk(group, topdown=False):
                os.rmdir(directory)


def mount_anew():
    """In new namespaces for control groups and mounts: shows only the groups of `new_groups`."""
    unified, mounted = is_unified(), list(hierarchies())
    run('umount', '--recursive', ROOT)
    if not unified:
        run('mount', '-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', ROOT)
    for mount, controllers, _ in mounted:
        mount.mkdir(exist_ok=True)
        options = f'none,{controllers}' if controllers.startswith('name=') else controllers
        run('mount', '-t', 'cgroup' if controllers else 'cgroup2', '-o', options or 'rw', 'cgroup', mount)
    join_leaf('test')
    if unified and 'memory' in (ROOT / 'cgroup.controllers').read_text():
        (ROOT / 'cgroup.subtree_control').write_text('+memory')
