"""The image without arguments, as `docker run -v graindb:/var/lib/graindb graindb` starts it."""

import re
from pathlib import Path

from containers import expect


def rehearse(engine):
    def start():
        container = engine.start(
            'graindb', mounts=[(engine.volume_at('data', '/var/lib/graindb'), '/var/lib/graindb', False)]
        )
        container.await_text('graindb ready ', 3)
        return container

    container = start()
    expect(
        'the user of the server',
        '1654',
        re.search(r'Uid:\s+\d+\s+(\d+)', Path(f'/proc/{container.pid}/status').read_text())[1],
    )
    expect('a probe without a key', 200, container.ask('http://localhost:8080/health/ready')[0])
    expect('a read without a key', 401, container.ask('http://localhost:8080/v1/kv/default/greeting')[0])
    client = ['env', 'GRAINDB_KEY=' + container.exec('cat', 'admin.key').strip(), 'graindb']
    container.exec(*client, 'put', 'greeting', 'hello')
    expect('the key that was written', 'hello', container.exec(*client, 'get', 'greeting').strip())
    container.stop()

    container = start()
    expect('the key in a new container', 'hello', container.exec(*client, 'get', 'greeting').strip())
    container.stop()
