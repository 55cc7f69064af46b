// The page of one range: why it has its health, and its replicas.
import { path, send } from '../base/api.js';
import { bytesIn, nameOf } from '../base/bytes.js';
import { ask } from '../base/dialog.js';
import { h } from '../base/dom.js';
import { number, percent, rate, size, UNKNOWN, words } from '../base/format.js';
import { may } from '../base/session.js';
import { badge, button, card, empty, facts, fullText, heading, loaded, table, text, to } from '../base/widgets.js';
import { explain, HEALTH, lagOf, leaderOf, works } from './health.js';
import { watchRanges } from './sources.js';

export const rangePage = id => loaded(watchRanges(), ranges => {
    const range = ranges.find(range => range.id === Number(id));
    if (!range) return [heading('Range not found'), empty('There is no range ', text(id), '. ', to('ranges', {}, 'See all ranges'))];
    return [
        h(`div.verdict.${HEALTH[range.health]}`,
            h('h1', `Range ${range.id} is ${range.health === 'unknown' ? 'in an unknown state' : range.health}.`), range.health !== 'healthy' && h('p', explain(range))),
        card('Replicas', replicaTable(range)),
        card('Details', details(range)),
    ];
});

const replicaTable = range => table(range.replicas, [
    { title: 'Node', cell: replica => to('ranges', { node: replica.node }, replica.node) },
    { title: 'State', cell: replica => badge(works(replica) ? 'good' : 'bad', words(replica.state)) },
    { title: 'Role', cell: replica => (replica.state !== 'unreachable' && replica.role) || UNKNOWN },
    { title: 'Problem', kind: 'wide', cell: replica => fullText(replica.detail ?? 'none') },
    { title: 'Log position', kind: 'number', metric: '/v1/ranges: lsn', cell: replica => number(replica.lsn || null) },
    { title: 'Lag, records', kind: 'number', metric: 'graindb_replica_lag', cell: replica => number(lagOf(range, [replica])) },
    may('operator') && range.family === 'strong' && {
        title: 'Action',
        kind: 'buttons',
        cell: replica => works(replica) && replica.node !== range.leader && button('Make leader', () => handOver(range, replica.node), `Make leader: ${replica.node}`),
    },
], 'No replicas.');

function details(range) {
    const [start, end, hotKey] = ['start', 'end', 'hotKey'].map(member => nameOf(bytesIn(range, member)));
    const { keyspace } = range;
    return facts({
        Keyspace: [to('ranges', { keyspace }, text(keyspace)), ` (${range.family})`],
        Leader: leaderOf(range),
        'From routing key': start ? h('code', text(start)) : 'the beginning',
        'Up to': end ? h('code', text(end)) : 'the end',
        Keys: number(range.keys),
        Size: size(range.bytes),
        Requests: rate(range.leader && range.rate),
        'Busiest key': hotKey && [keyspace.startsWith('system.') ? text(hotKey) : to('keys', { keyspace, key: hotKey }, text(hotKey)), `, ${percent(range.hotKeyShare)}`],
    });
}

const handOver = (range, node) => ask({
    title: `Make ${node} the leader of range ${range.id}?`,
    explanation: 'Requests wait a moment during the hand-over. The node then leads the range whenever it is up.',
    verb: 'Hand over',
    run: () => send('POST', path`/v1/ranges/${range.id}/transfer-leader`, { node }),
    done: 'The hand-over has begun.',
});
