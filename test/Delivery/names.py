"""Stands in for the DNS of a cluster: answers the names of services and their pods from the API server."""

import json
import socket
import ssl
import struct
import threading
import time
import urllib.request

DOMAIN = 'svc.cluster.local'
TYPE_A = 1
NO_SUCH_NAME = 3


class NameServer:
    """It asks no other server, so no name outside the cluster exists."""

    def __init__(self, address, api_server, token):
        self.cache_seconds = 0  # for how long it repeats an answer, also that a name does not exist
        self._answers = {}
        self._records = {}
        self._read_at = 0
        self._api_server = api_server
        self._token = token
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self._tls.check_hostname = False
        self._tls.verify_mode = ssl.CERT_NONE
        self._socket = socket.socket(type=socket.SOCK_DGRAM)
        self._socket.bind((address, 53))
        threading.Thread(target=self._serve, daemon=True).start()

    def _list(self, path):
        request = urllib.request.Request(self._api_server + path, headers={'Authorization': f'Bearer {self._token}'})
        with urllib.request.urlopen(request, context=self._tls) as answer:
            return json.load(answer)['items']

    def _read_records(self):
        records, headless = {}, set()
        for service in self._list('/api/v1/services'):
            name = '{name}.{namespace}.'.format_map(service['metadata']) + DOMAIN
            if service['spec']['clusterIP'] == 'None':
                headless.add(name)
            else:
                records[name] = [service['spec']['clusterIP']]
        for part in self._list('/apis/discovery.k8s.io/v1/endpointslices'):
            name = (
                f'{part["metadata"]["labels"]["kubernetes.io/service-name"]}.{part["metadata"]["namespace"]}.{DOMAIN}'
            )
            # With publishNotReadyAddresses, Kubernetes itself calls every endpoint ready.
            for endpoint in part['endpoints'] or []:
                if name in headless and endpoint['conditions']['ready']:
                    records.setdefault(name, []).extend(endpoint['addresses'])
                    if 'hostname' in endpoint:
                        records[f'{endpoint["hostname"]}.{name}'] = endpoint['addresses']
        return records

    def _addresses_of(self, name):
        now = time.monotonic()
        if name not in self._answers or now - self._answers[name][0] >= self.cache_seconds:
            # One lookup of a pod is up to eight questions.
            if now - self._read_at > 0.5:
                self._records = self._read_records()
                self._read_at = time.monotonic()
            self._answers[name] = (now, self._records.get(name, []))
        return self._answers[name][1]

    def _serve(self):
        while True:
            query, asker = self._socket.recvfrom(512)
            labels, at = [], 12
            while length := query[at]:
                labels.append(query[at + 1 : at + 1 + length].decode().lower())
                at += 1 + length
            addresses = self._addresses_of('.'.join(labels))
            flags = 0x8580 | (0 if addresses else NO_SUCH_NAME)  # an authoritative answer
            (kind,) = struct.unpack_from('!H', query, at + 1)
            # 0xC00C points to the name in the question.
            records = [
                struct.pack('!HHHIH', 0xC00C, TYPE_A, 1, self.cache_seconds, 4) + socket.inet_aton(address)
                for address in addresses
                if kind == TYPE_A
            ]
            head = query[:2] + struct.pack('!5H', flags, 1, len(records), 0, 0)
            self._socket.sendto(head + query[12 : at + 5] + b''.join(records), asker)
