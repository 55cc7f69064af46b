"""Mounts a directory through FUSE, and lets calls fail. Usage: faulty-disk.py DIRECTORY MOUNT_POINT

It prints a line when it is mounted, and ends with its input. It answers each line of the input with the number of
calls that the newest rule has met:

    rule CALLS PATHS FAULT TIMES    two regular expressions; an errno's name or `hang`; how many calls it meets
    heal                            removes all rules, and lets the calls go on that hang
    count
"""

import collections
import dataclasses
import errno
import os
import re
import sys
import threading

import fusepy


@dataclasses.dataclass
class Rule:
    calls: str
    paths: str
    fault: str
    times: int
    met: int = 0


def fields(result, prefix):
    return {name: getattr(result, name) for name in dir(result) if name.startswith(prefix) and 'time' not in name}


class Disk(fusepy.Operations):
    use_ns = True
    flush = getxattr = None
    chmod, mkdir, rmdir, unlink = os.chmod, os.mkdir, os.rmdir, os.unlink

    def __init__(self, root):
        self.root = root
        self.rules = []
        self.gate = threading.Condition()
        self.overwritten = collections.defaultdict(list)  # by open file, since its last sync

    def __call__(self, call, path, *arguments):
        with self.gate:
            rule = self.find_rule(call, path)
            if rule and call != 'release':
                rule.met += 1
                if rule.fault != 'hang':
                    if call == 'fsync':
                        self.drop_unsynced(arguments[-1])
                    raise fusepy.FuseOSError(getattr(errno, rule.fault))
                self.gate.wait_for(lambda: rule not in self.rules)
            return getattr(self, call)(self.root + path, *arguments)

    def find_rule(self, call, path):
        for rule in self.rules:
            if rule.met < rule.times and re.fullmatch(rule.calls, call) and re.search(rule.paths, path):
                return rule
        return None

    def drop_unsynced(self, file):
        """What a failed sync should have written is lost, and no later sync brings it back."""
        for offset, before in reversed(self.overwritten.pop(file, [])):
            os.pwrite(file, before[: max(0, os.fstat(file).st_size - offset)], offset)

    def obey(self):
        print('mounted', flush=True)
        for line in sys.stdin:
            with self.gate:
                match line.split():
                    case ['rule', calls, paths, fault, times]:
                        self.rules.append(Rule(calls, paths, fault, int(times)))
                    case ['heal']:
                        self.rules.clear()
                        self.gate.notify_all()
                print(self.rules[-1].met if self.rules else 0, flush=True)
        os._exit(0)

    def init(self, path):
        threading.Thread(target=self.obey, daemon=True).start()

    def getattr(self, path, file=None):
        return fields(os.lstat(path), 'st_')

    def statfs(self, path):
        return fields(os.statvfs(path), 'f_')

    def readdir(self, path, directory):
        # libfuse gives such a name to a deleted file that is still open.
        return [name for name in os.listdir(path) if not name.startswith('.fuse_hidden')]

    def create(self, path, mode):
        return os.open(path, os.O_RDWR | os.O_CREAT, mode)

    def open(self, path, flags):
        return os.open(path, os.O_RDWR)

    def rename(self, path, target):
        os.rename(path, self.root + target)

    def link(self, path, source):
        os.link(self.root + source, path)

    def truncate(self, path, length, file=None):
        os.truncate(path, length)

    def read(self, path, size, offset, file):
        return os.pread(file, size, offset)

    def write(self, path, data, offset, file):
        self.overwritten[file].append((offset, os.pread(file, len(data), offset).ljust(len(data), b'\0')))
        return os.pwrite(file, data, offset)

    def fsync(self, path, only_data, file):
        self.overwritten.pop(file, None)

    def release(self, path, file):
        self.overwritten.pop(file, None)
        os.close(file)


# The kernel caches nothing, so each call meets the rules. A node may have written to the bare mount point.
fusepy.FUSE(
    Disk(sys.argv[1]),
    sys.argv[2],
    foreground=True,
    direct_io=True,
    big_writes=True,
    attr_timeout=0,
    entry_timeout=0,
    nonempty=True,
)
