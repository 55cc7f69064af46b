"""What a cluster of three nodes must live through, however it is deployed."""

import json

from containers import expect


def has_three_replicas(entry):
    log = entry.get('configuration')  # an idle range shows none
    return sum(replica['state'] in ('idle', 'member') for replica in entry['replicas']) == 3 and (
        not log or (len(log['voters']) == 3 and not log['joint'])
    )


def live(engine, deployment, nodes):
    """
    `nodes` are the running containers of a new database. `deployment` has:
      start_all()        starts three containers, as after an outage, and returns them
      await_ready(node)  waits until the deployment's own probes pass
      url(node)          is where clients reach that node
      lose_first_disk()  empties the volume of the first node
      token_file         is what the nodes get as their join token
    Returns the admin key of the database, whose nodes have stopped.
    """

    def await_all():
        for node in nodes:
            deployment.await_ready(node)

    def ask(node, *options):
        return node.ask(
            deployment.url(node) + '/v1/kv/default/greeting', '--cacert', authority, '--oauth2-bearer', key, *options
        )

    def is_replicated():
        status, body = nodes[0].ask(
            deployment.url(nodes[0]) + '/v1/ranges', '--cacert', authority, '--oauth2-bearer', key
        )
        return status == 200 and all(has_three_replicas(entry) for entry in json.loads(body)['ranges'])

    await_all()
    authority = engine.directory / 'ca.pem'
    authority.write_text(nodes[0].exec('cat', '/var/lib/graindb/ca.pem'))
    key = nodes[0].exec('cat', '/var/lib/graindb/admin.key').strip()
    expect(
        'a read without a key',
        401,
        nodes[1].ask(deployment.url(nodes[1]) + '/v1/kv/default/greeting', '--cacert', authority)[0],
    )
    nodes[0].until('it took a write', lambda: ask(nodes[0], '-X', 'PUT', '--data', 'hello')[0] == 201)
    expect('that every range has three replicas at the first write', True, is_replicated())
    expect('a read at the third', (200, 'hello'), ask(nodes[2]))

    for node in nodes:
        node.kill()
    token = deployment.token_file.read_text()
    deployment.token_file.write_text('')
    nodes = deployment.start_all()
    await_all()
    expect(
        'reads after all were killed, on other addresses and without a token',
        [(200, 'hello')] * 3,
        [ask(node) for node in nodes],
    )

    for node in nodes:
        node.stop()
    deployment.token_file.write_text(token)
    deployment.lose_first_disk()
    nodes = deployment.start_all()
    await_all()
    expect('a read at the first node, which has lost its disk', (200, 'hello'), ask(nodes[0]))
    nodes[0].until('every range had three replicas again', is_replicated)
    for node in nodes:
        node.stop()
    return key
