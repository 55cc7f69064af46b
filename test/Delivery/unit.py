"""The unit under systemd, on one host that systemd-nspawn boots, with the lines of docs/operations/deploy.md."""

import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import cgroups
from containers import DEPLOY, HANGING_SECONDS, MANUAL, Failure, Unavailable, children_of, expect, require, run
from supervised import MEMORY_MEGABYTES, Client, live_supervised, until

ADDRESS = '10.1.0.1'


class Host:
    def __init__(self, engine):
        if not os.path.isfile(os.environ.get('HOST_BASE', '')):
            raise Unavailable('HOST_BASE names no archive of Debian with systemd; run.sh makes one')
        self.root = engine.directory / 'host'
        self.root.mkdir()
        run('tar', '-x', '--numeric-owner', '-C', self.root, '-f', os.environ['HOST_BASE'])
        self._nspawn = [
            'systemd-nspawn',
            '--register=no',
            '--keep-unit',
            '--private-network',
            '--link-journal=no',
            '--console=passive',
            f'--directory={self.root}',
            f'--bind-ro={engine.image.root}/opt/graindb:/opt/graindb',
        ]
        require(*self._nspawn, 'true')

    def boot(self, console):
        if not cgroups.is_unified():
            # With version 1, systemd-nspawn does not let its guest set limits, and MemoryMax= has no effect. So the
            # whole host has only that much memory.
            (cgroups.ROOT / 'memory/memory.limit_in_bytes').write_text(f'{MEMORY_MEGABYTES}M')
        with console.open('w') as output:
            self._process = subprocess.Popen(
                [*self._nspawn, '--boot'],
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                preexec_fn=lambda: cgroups.join_leaf('host'),
            )
        until('the host had booted', self._has_booted)

    def _has_booted(self):
        if self._process.poll() is not None:
            raise Failure(f'systemd-nspawn ended with exit code {self._process.returncode}')
        try:
            (self.init,) = (pid for pid in children_of(self._process.pid) if name_of(pid) == 'systemd')
            return self('systemctl is-active multi-user.target') == 'active'
        except (Failure, OSError, ValueError):
            return False

    def __call__(self, script):
        """Runs it as root, in root's home."""
        shell = ['env', '-i', 'PATH=/usr/sbin:/usr/bin:/sbin:/bin', 'bash', '-ec', f'cd /root\n{script}']
        return run('nsenter', '--all', '--target', self.init, *shell).strip()

    def write(self, path, text):
        file = self.root / path.lstrip('/')
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)

    def extend_unit(self, name, text):
        """As `systemctl edit graindb` does."""
        self.write(f'/etc/systemd/system/graindb.service.d/{name}.conf', text)

    def power_off(self):
        self._process.terminate()  # systemd-nspawn then asks its guest to shut down
        self._process.wait(HANGING_SECONDS)

    def show(self, name):
        return self(f'systemctl show --value --property {name} graindb')

    def hang_up(self):
        self('systemctl kill -s HUP graindb')

    def pid(self):
        return next((pid for pid in children_of(self.init) if name_of(pid) == 'graindb'), None)

    def restarts(self):
        return int(self.show('NRestarts'))

    def log(self, options=''):
        return self(f'journalctl --unit graindb --output cat {options}')


def name_of(pid):
    return Path(f'/proc/{pid}/comm').read_text().strip()


def install(host):
    """As on the first host of a new database, while the share for backups is away."""
    settings = json.loads(re.search(r'```json\n(.*?)```', MANUAL, re.S)[1])
    settings['GrainDb']['Backups'] = '/mnt/backups/shop'
    host.write('/root/settings.json', json.dumps(settings))
    host.write('/etc/hosts', f'127.0.0.1 localhost\n{ADDRESS} db1.internal\n')
    shutil.copytree(DEPLOY / 'systemd', host.root / 'root/deploy/systemd')
    host.extend_unit('backups', re.search(r'```ini\n(.*?)```', MANUAL, re.S)[1])
    host.extend_unit('memory', f'[Service]\nMemoryMax={MEMORY_MEGABYTES}M\n')
    host(f'ip address add {ADDRESS}/32 dev lo')
    lines = re.search(r'```\n(useradd .*?)journalctl ', MANUAL, re.S)[1].splitlines()
    host('\n'.join(line for line in lines if 'only on the others' not in line))


def check_waits_for_copies(client):
    """The recipe is for three hosts, and this one stays alone."""
    refusal = client.ask('/v1/kv/default/early', '-X', 'PUT', '--data', '1', '--no-fail', '--retry', 0)
    expect('that one node takes no write', True, 'only 1 of the 3 nodes' in refusal)
    client.ask('/v1/admin/allow-writes', '-X', 'POST')


def check_journal(host):
    until('the journal had the ready line', lambda: 'graindb ready ' in host.log())
    warnings, others = host.log('--priority warning'), host.log('--priority info..info')
    expect('that the start has warned of the missing share', True, 'backups will fail' in warnings)
    expect('that the ready line is in the journal as it is', True, '\ngraindb ready ' in f'\n{others}')
    expect('the warnings that the journal has as info', [], re.findall(r'.*(?: warn: | fail: |WARNING).*', others))
    expect('the lines that have kept their prefix', [], re.findall(r'^<\d>.*', host.log(), re.M))


def check_late_share(host, client, graindb):
    """The node has started without the mount point. Now it gets an empty one, which systemd treats differently."""
    host('mkdir /mnt/backups; systemctl restart graindb')
    until('it was ready', client.is_ready)
    host('mount -t tmpfs tmpfs /mnt/backups; install -d -o graindb /mnt/backups/shop')
    host(f'{graindb} backup --to first')
    expect('that a share which came later has a backup', True, 'first' in host('ls /mnt/backups/shop'))
    host('umount /mnt/backups')


def check_ends(host):
    host('systemctl kill -s TERM graindb')
    until('it had stopped', lambda: host.show('SubState') != 'running')
    until('systemd had decided', lambda: host.show('ActiveState') != 'deactivating')
    expect("the unit after an operator's SIGTERM", ['dead', 'success'], [host.show('SubState'), host.show('Result')])

    # The program ignores SIGHUP only once it has read its settings. Until then it ends, as this one does.
    host.extend_unit('sleep', '[Service]\nExecStart=\nExecStart=/bin/sleep infinity\n')
    host('systemctl daemon-reload; systemctl start graindb')
    pid = host.show('MainPID')
    host.hang_up()
    until('SIGHUP had ended it', lambda: host.show('MainPID') != pid)
    until('systemd had decided', lambda: host.show('ActiveState') in ('active', 'inactive', 'failed'))
    expect('the unit after SIGHUP has ended its process', 'active', host.show('ActiveState'))


def rehearse(engine):
    host = Host(engine)
    console = engine.directory / 'console.log'
    engine.logs['console'] = console.read_text
    host.boot(console)
    engine.logs['journal'] = host.log
    install(host)
    key, authority = host('cat /var/lib/graindb/admin.key'), host.root / 'var/lib/graindb/ca.pem'
    url = f'https://{ADDRESS}:8080'
    client = Client(url, key, '--cacert', authority, through=['nsenter', '--net', '--target', host.init])
    until('it was ready', client.is_ready)
    check_journal(host)
    check_waits_for_copies(client)
    check_late_share(
        host,
        client,
        f'GRAINDB_KEY={key} GRAINDB_CA=/var/lib/graindb/ca.pem GRAINDB_ENDPOINT={url} /opt/graindb/graindb',
    )
    live_supervised(host, client, engine.directory, replicas=1)
    check_ends(host)
    host.power_off()
