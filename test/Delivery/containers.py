"""Stands in for a container engine: unpacks an image, and runs its commands by chroot in namespaces of their own."""

import hashlib
import json
import os
import shlex
import shutil
import signal
import subprocess
import tarfile
import time
from pathlib import Path

DEPLOY = Path(__file__).resolve().parents[2] / 'deploy'
MANUAL = (DEPLOY.parent / 'docs/operations/deploy.md').read_text()
HANGING_SECONDS = 180


class Failure(Exception):
    pass


class Unavailable(Exception):
    """This machine cannot run the part, which is then skipped."""


def expect(what, wanted, found):
    if wanted != found:
        raise Failure(f'{what}: wanted {wanted!r}, found {found!r}')
    print(f'  ok  {what}', flush=True)


def run(*command):
    done = subprocess.run(
        [str(word) for word in command],
        capture_output=True,
        text=True,
        stdin=subprocess.DEVNULL,
        timeout=HANGING_SECONDS,
    )
    if done.returncode != 0:
        raise Failure(f'{command[0]} ended with exit code {done.returncode}: {done.stderr or done.stdout}')
    return done.stdout


def require(*command):
    """Skips the part if the command fails. It must not run GrainDb, whose faults would then be skipped too."""
    try:
        run(*command)
    except (Failure, FileNotFoundError) as error:
        raise Unavailable(f'{command[0]} cannot run here: {" ".join(str(error).split())}') from error


def children_of(pid):
    return [int(child) for child in Path(f'/proc/{pid}/task/{pid}/children').read_text().split()]


class Image:
    def __init__(self, archive, root):
        self.archive = archive
        self.root = root
        root.mkdir()
        with tarfile.open(archive) as files:
            (manifest,) = json.load(files.extractfile('manifest.json'))
            description = json.load(files.extractfile(manifest['Config']))
            for name, digest in zip(manifest['Layers'], description['rootfs']['diff_ids'], strict=True):
                layer = files.extractfile(name).read()
                if digest != 'sha256:' + hashlib.sha256(layer).hexdigest():
                    raise Failure(f'{name} does not have the digest {digest}')
                subprocess.run(['tar', '-x', '--numeric-owner', '-C', root], input=layer, check=True)
            self.debian = files.extractfile(manifest['Layers'][0]).read()
        self.architecture = description['architecture']
        self.config = description['config']
        (root / 'etc/hosts').touch()


class Engine:
    """One network, with the names of its containers in one hosts file, and volumes."""

    def __init__(self, image, directory):
        self.image = image
        self.directory = directory
        self.containers = []
        self.logs = {}  # functions that read them, by name; shown after a failure
        self._names = {}
        directory.mkdir()
        self.hosts = directory / 'hosts'
        self._write_hosts()
        self.bridge = 'bridge0'
        run('ip', 'link', 'add', self.bridge, 'address', '02:00:00:00:00:01', 'up', 'type', 'bridge')
        run('ip', 'address', 'add', '10.0.0.1/24', 'dev', self.bridge)

    def volume(self, name, owner=(0, 0), mode=0o755):
        path = self.directory / 'volumes' / name
        if not path.exists():
            path.mkdir(parents=True)
            os.chown(path, *owner)
            path.chmod(mode)
        return path

    def volume_at(self, name, target):
        """As in Docker, a new volume gets the owner and mode of the image's directory."""
        status = (self.image.root / target.lstrip('/')).stat()
        return self.volume(name, (status.st_uid, status.st_gid), status.st_mode)

    def lose(self, name):
        shutil.rmtree(self.volume(name))

    def start(self, name, *, entrypoint=None, arguments=None, environment=None, mounts=(), names=()):
        """Every container gets an address that none had before. `mounts` has (directory, target, read-only)."""
        config = self.image.config
        if arguments is None:
            arguments = [] if entrypoint else config['Cmd']
        address = f'10.0.0.{len(self.containers) + 2}'
        self._names[name] = (address, [*names, name])
        self._write_hosts()
        environment = dict(entry.split('=', 1) for entry in config['Env']) | (environment or {})
        container = Container(self, name, address, config['User'], environment)
        self.containers.append(container)
        self.logs[f'{name} at {address}'] = lambda: container.log
        container.start([*(entrypoint or config['Entrypoint']), *arguments], mounts)
        return container

    def forget(self, name):
        del self._names[name]
        self._write_hosts()

    def _write_hosts(self):
        # In place and never shorter, because running containers read this very file.
        lines = ['127.0.0.1 localhost', *(f'{address} {" ".join(names)}' for address, names in self._names.values())]
        self.hosts.touch()
        with self.hosts.open('r+') as file:
            file.write(('\n'.join(lines) + '\n').ljust(4096, '\n'))


class Container:
    """Its command is process 1, has no capabilities, and can write only to its volumes and /tmp."""

    def __init__(self, engine, name, address, user, environment):
        self.name = name
        self.address = address
        self._engine = engine
        self._link = 'c' + address.replace('.', '-')
        self._log = engine.directory / f'{name}-{address}.log'
        uid, gid = user.split(':')
        self._as_user = [
            '/usr/bin/setpriv',
            f'--reuid={uid}',
            f'--regid={gid}',
            '--clear-groups',
            '--bounding-set=-all',
            '--no-new-privs',
            '/usr/bin/env',
            '-i',
            '-C',
            engine.image.config['WorkingDir'],
            *(f'{key}={value}' for key, value in environment.items()),
        ]

    def start(self, command, mounts):
        link, root = self._link, self._engine.image.root
        run('ip', 'netns', 'add', link)
        run(
            'ip',
            'link',
            'add',
            link,
            'master',
            self._engine.bridge,
            'up',
            'type',
            'veth',
            'peer',
            'eth0',
            'netns',
            link,
        )
        for _, target, _ in mounts:
            (root / target.lstrip('/')).mkdir(parents=True, exist_ok=True)
        steps = [
            ['hostname', self.name],
            ['ip', 'link', 'set', 'lo', 'up'],
            ['ip', 'link', 'set', 'eth0', 'up'],
            ['ip', 'address', 'add', f'{self.address}/24', 'dev', 'eth0'],
            ['mount', '--bind', '-o', 'ro', root, root],
            ['mount', '-t', 'proc', 'proc', root / 'proc'],
            ['mount', '-t', 'sysfs', '-o', 'ro', 'sysfs', root / 'sys'],
            ['mount', '-t', 'tmpfs', 'tmpfs', root / 'tmp'],
            ['mount', '-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', root / 'dev'],
            *(['cp', '-a', f'/dev/{device}', root / 'dev'] for device in ('null', 'zero', 'random', 'urandom')),
            ['mount', '--bind', '-o', 'ro', self._engine.hosts, root / 'etc/hosts'],
            *(
                ['mount', '--bind', '-o', 'ro' if read_only else 'rw', directory, f'{root}{target}']
                for directory, target, read_only in mounts
            ),
            ['exec', 'chroot', root, *self._as_user, *command],
        ]
        script = '\n'.join(shlex.join(map(str, step)) for step in steps)
        with self._log.open('w') as log:
            self._process = subprocess.Popen(
                [
                    'ip',
                    'netns',
                    'exec',
                    link,
                    'unshare',
                    '--mount',
                    '--uts',
                    '--pid',
                    '--fork',
                    '--kill-child',
                    'sh',
                    '-ec',
                    script,
                ],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )

    @property
    def log(self):
        return self._log.read_text()

    @property
    def pid(self):
        return children_of(self._process.pid)[0]

    @property
    def running(self):
        return self._process.poll() is None

    def exec(self, *command):
        return run(
            'nsenter',
            '--target',
            self.pid,
            '--mount',
            '--net',
            '--pid',
            '--uts',
            '--root',
            '--wd',
            *self._as_user,
            *command,
        )

    def until(self, what, condition):
        deadline = time.monotonic() + HANGING_SECONDS
        while not condition():
            if not self.running:
                raise Failure(f'{self.name} ended with exit code {self._process.returncode} before {what}')
            if time.monotonic() > deadline:
                raise Failure(f'{self.name}: {HANGING_SECONDS} s passed before {what}')
            time.sleep(0.2)

    def await_text(self, text, times=1):
        self.until(f'it printed {text!r}', lambda: self.log.count(text) >= times)

    def wait(self):
        """Returns the exit code. The container's name and address go with it."""
        code = self._process.wait(HANGING_SECONDS)
        run('ip', 'link', 'delete', self._link)
        run('ip', 'netns', 'delete', self._link)
        self._engine.forget(self.name)
        return code

    def stop(self):
        os.kill(self.pid, signal.SIGTERM)
        expect(f'the exit code of {self.name} after SIGTERM', 0, self.wait())

    def kill(self):
        os.kill(self.pid, signal.SIGKILL)
        self.wait()

    def ask(self, url, *options):
        """Sends it a request from outside, whatever host the URL names.

        Returns status and body; status 0 is no answer.
        """
        command = [
            'curl',
            '--silent',
            '--noproxy',
            '*',
            '--max-time',
            '30',
            '--connect-to',
            f'::{self.address}:',
            '--write-out',
            '%{http_code}',
        ]
        answer = subprocess.run([*command, *options, url], capture_output=True, text=True).stdout
        return int(answer[-3:]), answer[:-3]
