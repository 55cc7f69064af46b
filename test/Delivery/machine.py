"""A real Kubernetes of one machine, which lives in the namespaces and control groups that run.py has made."""

import hashlib
import io
import json
import os
import secrets
import shutil
import subprocess
import tarfile
from pathlib import Path

from containers import Failure, require, run
from names import NameServer
from supervised import until

NAME = 'machine'
ADDRESS = '10.0.0.1'  # of the engine's bridge
API_SERVER = f'https://{ADDRESS}:6443'

# Settings of the whole kernel, which a kubelet writes unless they have these values (setupKernelTunables).
KUBELET_WANTS = {
    'vm/overcommit_memory': 1,
    'vm/panic_on_oom': 0,
    'kernel/panic': 10,
    'kernel/panic_on_oops': 1,
    'kernel/keys/root_maxkeys': 1000000,
    'kernel/keys/root_maxbytes': 25000000,
}

# An AppArmor profile would be loaded into the kernel. Root may lack the right to lower a process's OOM score.
CONTAINERD = '''
version = 2
root = "{directory}/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "registry.example/pause:1"
disable_apparmor = true
restrict_oom_score_adj = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "{plugins}"
conf_dir = "{directory}/cni"
'''


def succeeds(*command):
    return subprocess.run(command, capture_output=True, stdin=subprocess.DEVNULL).returncode == 0


def kubectl(*arguments):
    return run('kubectl', *arguments)


def get(*arguments):
    return json.loads(kubectl('get', '-o', 'json', *arguments))


def create(*objects):
    items = json.dumps({'apiVersion': 'v1', 'kind': 'List', 'items': objects})
    done = subprocess.run(['kubectl', 'create', '-f', '-'], input=items, capture_output=True, text=True)
    if done.returncode != 0:
        raise Failure(f'kubectl create: {done.stderr}')


def layer_of(directory):
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode='w') as files:
        files.add(directory, '.')
    return layer.getvalue()


class Machine:
    """KUBERNETES and CONTAINERD name the directories into which run.sh has unpacked the programs."""

    def __init__(self, engine):
        self._engine = engine
        self._directory = engine.directory
        self._debian = Path(os.environ['CONTAINERD'])
        self._token = secrets.token_hex()
        self._servers = {}
        self._disks = 0
        programs = [Path(os.environ['KUBERNETES'], 'bin'), self._debian / 'usr/bin', self._debian / 'usr/sbin']
        os.environ['PATH'] = os.pathsep.join([*map(str, programs), os.environ['PATH']])
        for variable in [name for name in os.environ if name.lower().endswith('_proxy')]:
            del os.environ[variable]
        self._confine()
        self._start_control_plane()
        self._start_runtime()
        self._start_kubelet()
        self.names = NameServer(ADDRESS, API_SERVER, self._token)

    def _confine(self):
        """Changes only mounts of this namespace. After it, no program here can write a setting of the whole kernel."""
        run('mount', '-o', 'remount,bind,ro', '/sys')
        # Below net, a network namespace can write only its own settings.
        run('mount', '--bind', '/proc/sys/net', '/proc/sys/net')
        run('mount', '--rbind', '/proc/sys', '/proc/sys')
        run('mount', '-o', 'remount,bind,ro', '/proc/sys')
        for setting, value in KUBELET_WANTS.items():
            path = Path('/proc/sys', setting)
            if os.access(path, os.W_OK):
                raise Failure(f'{path} can still be written')
            run('mount', '--bind', self._write(setting, f'{value}\n'), path)
        # The kubelet and the network plugins have fixed paths there.
        for shared in ('/var/lib', '/var/log'):
            run('mount', '-t', 'tmpfs', 'tmpfs', shared)
        # These mounts are private since `unshare`, so they are now shared only with the containers.
        run('mount', '--make-rshared', '/')

    def _write(self, name, content):
        path = self._directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content if isinstance(content, str) else json.dumps(content))
        return path

    def _start(self, program, *arguments):
        log = self._directory / f'{program}.log'
        with log.open('w') as output:
            self._servers[program] = subprocess.Popen(
                [program, *map(str, arguments)], stdin=subprocess.DEVNULL, stdout=output, stderr=output
            )

    def _until(self, what, condition):
        def holds():
            for program, process in self._servers.items():
                if process.poll() is not None:
                    self._engine.logs[program] = (self._directory / f'{program}.log').read_text
                    raise Failure(f'{program} ended with exit code {process.returncode} before {what}')
            return condition()

        until(what, holds)

    def _start_control_plane(self):
        self._config = self._write(
            'kubeconfig',
            {
                'apiVersion': 'v1',
                'kind': 'Config',
                'clusters': [{'name': 'test', 'cluster': {'server': API_SERVER, 'insecure-skip-tls-verify': True}}],
                'users': [{'name': 'test', 'user': {'token': self._token}}],
                'contexts': [{'name': 'test', 'context': {'cluster': 'test', 'user': 'test'}}],
                'current-context': 'test',
            },
        )
        os.environ['KUBECONFIG'] = str(self._config)
        os.environ['KUBECACHEDIR'] = str(self._directory / 'kubectl')
        key = self._write('accounts.key', run('openssl', 'genrsa'))
        self._start('etcd', '--data-dir=/var/lib/etcd')
        self._start(
            'kube-apiserver',
            '--etcd-servers=http://127.0.0.1:2379',
            f'--advertise-address={ADDRESS}',
            '--service-cluster-ip-range=10.96.0.0/24',
            f'--cert-dir={self._directory}/certificates',
            '--token-auth-file=' + str(self._write('tokens', f'{self._token},test,test,system:masters\n')),
            '--service-account-issuer=test',
            f'--service-account-key-file={key}',
            f'--service-account-signing-key-file={key}',
            '--kubelet-preferred-address-types=InternalIP',
        )
        self._until('the API server was ready', lambda: succeeds('kubectl', 'get', '--raw', '/readyz'))
        alone = [f'--kubeconfig={self._config}', '--leader-elect=false', '--secure-port=0']
        self._start('kube-scheduler', *alone)
        self._start(
            'kube-controller-manager',
            *alone,
            f'--service-account-private-key-file={key}',
            '--flex-volume-plugin-dir=/var/lib/volume-plugins',
        )

    def _start_runtime(self):
        bridge = {
            'type': 'bridge',
            'bridge': self._engine.bridge,
            'isGateway': True,
            'hairpinMode': True,
            'ipam': {'type': 'host-local', 'subnet': '10.0.0.0/24', 'routes': [{'dst': '10.96.0.0/24'}]},
        }
        self._write('cni/pods.conflist', {'cniVersion': '1.0.0', 'name': 'pods', 'plugins': [bridge]})
        settings = CONTAINERD.format(directory=self._directory, plugins=self._debian / 'usr/lib/cni')
        self._start('containerd', '--config', self._write('containerd.toml', settings))
        self._until('containerd answered', lambda: succeeds('ctr', 'version'))

        # As process 1 of a pod, it waits and collects orphans, which is all that Kubernetes' own pause does.
        pause = self._directory / 'pause'
        pause.mkdir()
        shutil.copy(self._debian / 'usr/bin/catatonit', pause)
        self.build_image('registry.example/pause:1', [layer_of(pause)], ['/catatonit', '-P'])
        require('ctr', '-n', 'k8s.io', 'run', '--rm', 'registry.example/pause:1', 'trial', '/catatonit', '--version')

    def _start_kubelet(self):
        settings = {
            'apiVersion': 'kubelet.config.k8s.io/v1beta1',
            'kind': 'KubeletConfiguration',
            'authentication': {'anonymous': {'enabled': True}, 'webhook': {'enabled': False}},
            'authorization': {'mode': 'AlwaysAllow'},
            'containerRuntimeEndpoint': 'unix:///run/containerd/containerd.sock',
            'clusterDNS': [ADDRESS],
            'clusterDomain': 'cluster.local',
            'resolvConf': '',
            'protectKernelDefaults': True,
            'oomScoreAdj': 0,
            'failSwapOn': False,
            'volumePluginDir': '/var/lib/volume-plugins',
            # How full the machine's disk is must not evict pods or delete images.
            'evictionHard': {'memory.available': '100Mi'},
            'imageGCHighThresholdPercent': 100,
            'syncFrequency': '10s',  # how soon a pod sees a new secret. The default is a minute
        }
        member = [f'--kubeconfig={self._config}', f'--hostname-override={NAME}']
        self._start('kubelet', *member, f'--node-ip={ADDRESS}', '--config', self._write('kubelet.json', settings))
        # Otherwise it would size the whole kernel's table of connections. Only its mode `ipvs` loads modules.
        self._start('kube-proxy', *member, '--proxy-mode=iptables', '--conntrack-max-per-core=0')
        ready = ['kubectl', 'wait', '--for=condition=ready', '--timeout=2s', f'node/{NAME}']
        self._until('the machine was ready', lambda: succeeds(*ready))
        create(
            {
                'apiVersion': 'storage.k8s.io/v1',
                'kind': 'StorageClass',
                'metadata': {'name': 'local', 'annotations': {'storageclass.kubernetes.io/is-default-class': 'true'}},
                'provisioner': 'kubernetes.io/no-provisioner',
                'volumeBindingMode': 'WaitForFirstConsumer',
                'allowVolumeExpansion': True,
            }
        )

    def load_image(self, archive, tag=None):
        """With a tag, the archive is one of build-image.sh, and this is the push to a registry."""
        run('ctr', '-n', 'k8s.io', 'images', 'import', archive)
        if tag:
            run('ctr', '-n', 'k8s.io', 'images', 'tag', 'docker.io/library/graindb:latest', tag)

    def build_image(self, tag, layers, entrypoint):
        """Writes the same form of archive as build-image.sh, and loads it."""
        content = {hashlib.sha256(layer).hexdigest(): layer for layer in layers}
        description = {
            'architecture': self._engine.image.architecture,
            'os': 'linux',
            'config': {'User': '1654:1654', 'Entrypoint': entrypoint},
            'rootfs': {'type': 'layers', 'diff_ids': [f'sha256:{digest}' for digest in content]},
        }
        manifest = [{'Config': 'config.json', 'RepoTags': [tag], 'Layers': list(content)}]
        content |= {'config.json': json.dumps(description).encode(), 'manifest.json': json.dumps(manifest).encode()}
        archive = self._directory / 'image.tar'
        with tarfile.open(archive, 'w') as files:
            for name, data in content.items():
                entry = tarfile.TarInfo(name)
                entry.size = len(data)
                files.addfile(entry, io.BytesIO(data))
        self.load_image(archive)

    def add_disks(self, count, size):
        """Each is a directory that looks like a new file system: it belongs to root, and is not empty."""
        here = {'matchExpressions': [{'key': 'kubernetes.io/hostname', 'operator': 'In', 'values': [NAME]}]}
        for _ in range(count):
            self._disks += 1
            disk = self._engine.volume(f'disk-{self._disks}')
            (disk / 'lost+found').mkdir(mode=0o700)
            create(
                {
                    'apiVersion': 'v1',
                    'kind': 'PersistentVolume',
                    'metadata': {'name': disk.name},
                    'spec': {
                        'storageClassName': 'local',
                        'capacity': {'storage': size},
                        'accessModes': ['ReadWriteOnce'],
                        'local': {'path': str(disk)},
                        'nodeAffinity': {'required': {'nodeSelectorTerms': [here]}},
                    },
                }
            )

    def disk_of(self, claim):
        return self._engine.volume(get('pvc', claim)['spec']['volumeName'])
