"""test/Tools/PodWriter in a pod, with the connection string of the manual. WRITER names its published files."""

import os

from containers import Failure, expect
from machine import create, get, kubectl, layer_of
from supervised import until
from terminal import blocks

IMAGE = 'registry.example/writer:1'
PROGRAM = '/GrainDb.PodWriter'


class Application:
    def __init__(self, machine, debian, namespace, directory):
        machine.build_image(IMAGE, [debian, layer_of(os.environ['WRITER'])], [PROGRAM])
        self._directory = directory
        self._connection = blocks('Connect')[0][0].replace('NAMESPACE', namespace)
        self._generation = 0

    def start(self):
        """With today's ca.pem and admin.key of the directory. The pod before it ends, and its writes are forgotten."""
        if self._generation:
            kubectl('delete', 'pod', self._pod)
        self._generation += 1
        self._pod = f'writer-{self._generation}'
        self._checked = 0
        key = (self._directory / 'admin.key').read_text().strip()
        self._arguments = [self._connection.replace('…', key), self._pod]
        kubectl('create', 'configmap', self._pod, f'--from-file={self._directory}/ca.pem')
        container = {
            'name': 'writer',
            'image': IMAGE,
            'args': ['write', *self._arguments],
            'workingDir': '/etc/writer',
            'volumeMounts': [{'name': 'authority', 'mountPath': '/etc/writer'}],
            'securityContext': {'allowPrivilegeEscalation': False, 'capabilities': {'drop': ['ALL']}},
        }
        pod = {
            'restartPolicy': 'Never',
            'automountServiceAccountToken': False,
            'terminationGracePeriodSeconds': 1,
            'securityContext': {'runAsNonRoot': True, 'seccompProfile': {'type': 'RuntimeDefault'}},
            'containers': [container],
            'volumes': [{'name': 'authority', 'configMap': {'name': self._pod}}],
        }
        create({'apiVersion': 'v1', 'kind': 'Pod', 'metadata': {'name': self._pod}, 'spec': pod})
        kubectl('wait', '--for=condition=ready', '--timeout=2m', f'pod/{self._pod}')
        self.await_writes()

    def _lines(self, kind):
        lines = kubectl('logs', self._pod).splitlines()
        return [line.removeprefix(f'{kind} ') for line in lines if line.startswith(f'{kind} ')]

    def acknowledged(self):
        return set(self._lines('acknowledged'))

    def stored(self):
        return set(kubectl('exec', self._pod, '--', PROGRAM, 'list', *self._arguments).split())

    def await_writes(self):
        before = len(self.acknowledged())

        def has_written():
            if get('pod', self._pod)['status']['phase'] != 'Running':
                raise Failure(f'the application has ended: {kubectl("logs", "--tail=20", self._pod)}')
            return len(self.acknowledged()) >= before + 20

        until('the application wrote again', has_written)

    def check(self, step, may_fail=False):
        """Judges the calls since the last check, and all writes since the start."""
        self.await_writes()
        acknowledged = self.acknowledged()
        lost = sorted(acknowledged - self.stored()) + self._lines('missing')
        expect(f'{step}: none of {len(acknowledged)} acknowledged writes is lost', [], lost)
        failures = self._lines('failed')[self._checked :]
        self._checked += len(failures)
        if not may_fail:
            expect(f'{step}: no call has failed', [], failures)
        elif failures:
            print(f'      {len(failures)} calls have failed, the first with: {failures[0]}', flush=True)
