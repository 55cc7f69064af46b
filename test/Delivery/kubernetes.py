"""The lines of docs/operations/deploy.md on a real Kubernetes, while an application writes.

STEPS="restart drain" runs only those steps, after the installation.
"""

import os
import re
import shutil
import signal
import time
from pathlib import Path

from application import Application
from containers import Failure, expect
from machine import NAME, Machine, get, kubectl, succeeds
from supervised import until
from terminal import Terminal, blocks, section

NAMESPACE = 'shop'
PODS = ['graindb-0', 'graindb-1', 'graindb-2']
NODES = 'app.kubernetes.io/component=node'
ONLY = 'statefulset.kubernetes.io/pod-name='


def use_new_namespace(name):
    kubectl('create', 'namespace', name)
    kubectl('label', 'namespace', name, 'pod-security.kubernetes.io/enforce=restricted')
    kubectl('config', 'set-context', '--current', f'--namespace={name}')
    until('the namespace had its account', lambda: succeeds('kubectl', 'get', 'serviceaccount', 'default'))


def pods():
    return {pod['metadata']['name']: pod for pod in get('pods', '-l', NODES)['items']}


def identities():
    return {name: pod['metadata']['uid'] for name, pod in pods().items()}


def is_ready(pod):
    conditions = {entry['type']: entry['status'] for entry in pod['status'].get('conditions', [])}
    return conditions.get('Ready') == 'True' and 'deletionTimestamp' not in pod['metadata']


def process_of(pod):
    """Only the processes of this test are visible in its /proc."""
    for process in Path('/proc').glob('[0-9]*'):
        try:
            if f'--node={pod}' in (process / 'cmdline').read_text().split('\0'):
                return int(process.name)
        except OSError:
            pass  # it has ended meanwhile
    raise Failure(f'{pod} has no process')


class Operator:
    def __init__(self, engine):
        self._machine = Machine(engine)
        self._disk_size = '20Gi'
        self._on_every_disk = set()
        self._terminal = Terminal(engine.directory / 'operator')
        os.symlink(engine.image.root / 'opt/graindb/graindb', '/run/graindb')
        self._terminal.type('PATH=$PATH:/run')
        tag = re.search(r'image: (\S+)', (self._terminal.directory / 'deploy/kubernetes/graindb.yaml').read_text())[1]
        self._machine.load_image(engine.image.archive, tag)
        self._application = Application(self._machine, engine.image.debian, NAMESPACE, self._terminal.directory)
        for pod in [*PODS, 'graindb-3']:
            engine.logs[pod] = lambda pod=pod: kubectl('logs', '--tail=15', '-l', ONLY + pod)
        engine.logs['pods'] = lambda: kubectl('get', 'pods,pvc', '-o', 'wide')
        engine.logs['terminal'] = self._terminal.transcript

        # The two changes that one small machine needs.
        self._terminal.edit('graindb.yaml', r' {6}affinity:\n( {8}.*\n)+', '')
        self._terminal.edit('graindb.yaml', 'cpu: "1"', 'cpu: 200m')

    def _connect(self):
        """The earlier forward may lead to a pod that is gone."""
        self._terminal.end_background()
        *forward, status = blocks('Connect')[1]
        self._terminal.type(*forward)
        self._status(status)

    def _status(self, line='graindb status'):
        """Its exit code 1 only says that the cluster is not healthy."""
        _, printed = self._terminal.attempt(line)
        if ' nodes up' not in printed:
            raise Failure(f'`{line}` printed: {printed}')
        return printed

    def _await_healthy(self, count=3):
        until(f'{count} pods were ready', lambda: [is_ready(pod) for pod in pods().values()] == [True] * count)
        self._connect()
        wanted = f'healthy: {count} of {count} nodes up'
        until(f'the status was "{wanted}"', lambda: wanted in self._status())

    def _give_new_token(self):
        heading = 'A node that lost its disk'
        apply = re.search(r'\| Kubernetes \| `(.*)` \|', section(heading))[1].replace('\\|', '|')
        self._connect()
        self._terminal.type(*blocks(heading)[0], apply)

    def _destroy_disks(self, *lost):
        """Their nodes die at once, and cannot start on those disks again."""
        disks = [self._machine.disk_of(f'data-{pod}') for pod in lost]
        processes = [process_of(pod) for pod in lost]
        for disk in disks:
            os.chown(disk, 0, 0)
            disk.chmod(0)
        for process in processes:
            os.kill(process, signal.SIGKILL)
        for disk in disks:
            for entry in disk.iterdir():
                shutil.rmtree(entry) if entry.is_dir() else entry.unlink()
        self._machine.add_disks(len(lost), self._disk_size)

    def guards(self):
        """The job must create no second database where the first pod has only lost its disk."""
        signs = {
            'secret': 'kubectl create secret generic graindb-join --from-literal=join.token=any',
            'service': 'kubectl create service clusterip graindb --tcp=8080',
        }
        for sign, line in signs.items():
            use_new_namespace(f'beside-{sign}')
            self._machine.add_disks(1, '20Gi')
            self._terminal.type(line, blocks('Install')[0][0])
            until('the job had ended', lambda: {'failed', 'succeeded'} & set(get('job', 'graindb-init')['status']))
            expect(
                f'that the job refuses to run beside the {sign}',
                (True, ['lost+found']),
                (
                    'so it may have a database' in kubectl('logs', 'job/graindb-init'),
                    os.listdir(self._machine.disk_of('data-graindb-0')),
                ),
            )
        kubectl('config', 'set-context', '--current', f'--namespace={NAMESPACE}')

    def install(self):
        use_new_namespace(NAMESPACE)
        self._machine.add_disks(3, self._disk_size)
        self._terminal.type(*blocks('Install')[0])
        self._await_healthy()
        self._application.start()
        self._application.check('install')

        url = re.search(r'Other programs use `(.*?)`', section('Connect'))[1].replace('NAMESPACE', NAMESPACE)
        ask = f'kubectl exec graindb-0 -- curl -s --cacert ca.pem -o /dev/null -w %{{http_code}} {url}/v1/ranges'
        expect('a call of the service graindb without a key', '401', self._terminal.type(ask))
        expect('and with the key', '200', self._terminal.type(ask + ' --oauth2-bearer "$GRAINDB_KEY"'))

    def restart(self):
        before = identities()
        self._terminal.edit('graindb.yaml', r'( +)- \{ name: DOMAIN.*\n', r'\g<0>\1- { name: CHANGED, value: "1" }\n')
        self._terminal.type('kubectl apply -f deploy/kubernetes/graindb.yaml')
        # The longest that the script allows for.
        self._machine.names.cache_seconds = 30
        self._terminal.type('deploy/kubernetes/restart.sh')
        self._machine.names.cache_seconds = 0
        expect('the pods that restart.sh has left', set(), set(before.values()) & set(identities().values()))
        expect('their new setting', ['1\n'] * 3, [kubectl('exec', pod, '--', 'printenv', 'CHANGED') for pod in PODS])
        self._application.check('restart')

    def drain(self):
        """There is no other machine, so the evicted pod stays away until this one takes pods again."""
        drain, uncordon = (line.partition(' #')[0].replace('MACHINE', NAME) for line in blocks('Drain a machine')[0])
        only = f'--pod-selector={ONLY}'
        before = identities()
        self._terminal.type(f'{drain} {only}graindb-1')
        code, printed = self._terminal.attempt(f'{drain} {only}graindb-0 --timeout=3s')
        expect('that the budget refuses a second eviction', (1, True), (code, 'disruption budget' in printed))
        self._application.await_writes()
        self._terminal.type(uncordon)
        self._await_healthy()
        expect('the evicted pods', ['graindb-1'], [pod for pod, uid in identities().items() if uid != before[pod]])
        self._application.check('drain')

    def scale(self):
        def replicas_of_fourth():
            ask = 'curl -sf --cacert ca.pem --oauth2-bearer "$GRAINDB_KEY" $GRAINDB_ENDPOINT/v1/ranges -o ranges.json'
            self._terminal.type(ask)
            return (self._terminal.directory / 'ranges.json').read_text().count('"node":"graindb-3"')

        (decommission, status), remove = blocks('Add or remove a node')
        self._machine.add_disks(1, self._disk_size)
        self._give_new_token()
        self._terminal.edit('graindb.yaml', 'replicas: 3', 'replicas: 4')
        self._terminal.type('kubectl apply -f deploy/kubernetes/graindb.yaml')
        self._await_healthy(4)
        until('the fourth node had a replica', replicas_of_fourth)
        self._application.check('a fourth node')

        self._terminal.type(decommission)
        until('the status no longer listed the fourth node', lambda: 'graindb-3' not in self._status(status))
        self._terminal.edit('graindb.yaml', 'replicas: 4', 'replicas: 3')
        self._terminal.type(*remove)
        self._await_healthy()
        self._application.check('its removal')

    def enlarge(self):
        """No driver enlarges these disks. The lines must be accepted, and leave the pods alone."""
        before = identities()
        self._disk_size = '50Gi'
        self._terminal.edit('graindb.yaml', 'storage: 20Gi', f'storage: {self._disk_size}')
        self._terminal.type(*blocks('Enlarge the disks')[0])
        kubectl('wait', '--for=jsonpath={.status.readyReplicas}=3', '--timeout=2m', 'statefulset/graindb')
        expect('that the new StatefulSet has kept the pods', True, before == identities())

    def disk(self):
        """It is that of the first pod, which has created the database, and stands first in --join."""
        self._destroy_disks('graindb-0')
        until('the pod was no longer ready', lambda: not is_ready(pods()['graindb-0']))
        self._give_new_token()
        self._terminal.type(*(line.replace('graindb-2', 'graindb-0') for line in blocks('A machine is lost')[1]))
        self._await_healthy()
        self._application.check('a lost disk', may_fail=True)

    def outage(self):
        """All nodes die together, and return on other addresses, where no token is valid any more."""
        kubectl('patch', 'secret', 'graindb-join', '-p', '{"data":{"join.token":""}}')
        # A pod is ready only when it has caught up since its start, so each will have these.
        self._on_every_disk = self._application.acknowledged()
        for process in [process_of(pod) for pod in PODS]:
            os.kill(process, signal.SIGKILL)
        kubectl('delete', 'pod', '--grace-period=1', *PODS)
        self._await_healthy()
        self._application.check('an outage of all pods', may_fail=True)

    def recover(self):
        heading = 'Two of three disks are lost'
        stop, catalog, ranges, join = blocks(heading)
        self._destroy_disks('graindb-0', 'graindb-2')

        self._terminal.type(*stop, *catalog)
        self._terminal.edit('graindb.yaml', r'--join=\S+', re.search(r'`(--join=\S+)`', section(heading))[1])
        # The forward of the step before still runs, as it would in the operator's shell.
        self._terminal.type(*ranges, *join)
        self._await_healthy()
        acknowledged = self._application.acknowledged()
        self._application.start()
        stored = self._application.stored()
        kept = self._on_every_disk
        expect(f'the recovery: none of {len(kept)} writes from before the outage is lost', set(), kept - stored)
        print(f'      it has lost {len(acknowledged - stored)} of the last acknowledged writes', flush=True)
        self._application.check('after the recovery')

    def remove(self):
        self._terminal.type(*blocks('All disks are lost')[0])
        left = get('pods,pvc,services', '-l', 'app.kubernetes.io/name=graindb')['items']
        expect('what is left of the removed cluster', [], [entry['metadata']['name'] for entry in left])


STEPS = ['guards', 'restart', 'drain', 'scale', 'enlarge', 'disk', 'outage', 'recover', 'remove']


def rehearse(engine):
    chosen = os.environ.get('STEPS', ' '.join(STEPS)).split()
    if not set(chosen) <= set(STEPS):
        raise Failure(f'STEPS may name only {" ".join(STEPS)}')
    operator = Operator(engine)
    for step in ['install', *chosen]:
        began = time.monotonic()
        getattr(operator, step)()
        print(f'      {step} took {time.monotonic() - began:.0f} s', flush=True)
