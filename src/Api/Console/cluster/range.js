// The page of one range: why it has its health, and its replicas.
import { path, send } from '../base/api.js';
import { bytesIn, nameOf } from '../base/bytes.js';
import { ask } from '../base/dialog.js';
import { h } from '../base/dom.js';
import { duration, number, percent, rate, size, UNKNOWN, words } from '../base/format.js';
import { may } from '../base/session.js';
import {
    badge,
    button,
    card,
    empty,
    facts,
    fullText,
    heading,
    loaded,
    note,
    table,
    text,
    to,
} from '../base/widgets.js';
import { explain, HEALTH, isReader, lagOf, leaderOf, works } from './health.js';
import { watchNodes, watchRanges } from './sources.js';

const META_RANGE = 0;

export const rangePage = id =>
    loaded(watchRanges(), ranges => {
        const range = ranges.find(range => range.id === Number(id));
        if (!range)
            return [
                heading('Range not found'),
                empty('There is no range ', text(id), '. ', to('ranges', {}, 'See all ranges')),
            ];
        return [
            h(
                `div.verdict.${HEALTH[range.health]}`,
                h('h1', `Range ${range.id} is ${range.health}.`),
                range.health !== 'healthy' && h('p', explain(range)),
            ),
            range.undecided &&
                card(
                    'Transactions that keep keys locked',
                    undecidedTable(range),
                    note('They end by themselves when the range that decides them responds.'),
                ),
            card('Replicas', replicaTable(range, regionsByNode())),
            card('Details', details(range)),
        ];
    });

const regionsByNode = () => new Map(watchNodes().value?.map(node => [node.name, node.region]));

const undecidedTable = range =>
    table(range.undecided, [
        { title: 'Transaction', cell: transaction => h('code', text(transaction.id)) },
        {
            title: 'Waits for',
            cell: ({ anchorReachable }) =>
                anchorReachable ? badge('plain', 'its decision') : badge('bad', 'a silent region'),
        },
        { title: 'Decided by', cell: ({ anchor }) => to('ranges', { id: anchor }, `range ${anchor}`) },
        {
            title: 'In region',
            cell: ({ anchorRegion }) => (anchorRegion ? to('regions', {}, text(anchorRegion)) : UNKNOWN),
        },
        {
            title: 'Prepared for',
            kind: 'number',
            metric: '/v1/ranges: ageMs',
            cell: transaction => duration(transaction.ageMs / 1000),
        },
    ]);

/** Only a voter in the home region may lead, and the first replica is there. */
const mayLead = (range, replica, regions) =>
    works(replica) &&
    !isReader(replica) &&
    replica.node !== range.leader &&
    (range.id === META_RANGE || regions.get(replica.node) === regions.get(range.replicas[0].node));

const replicaTable = (range, regions) =>
    table(
        range.replicas,
        [
            { title: 'Node', cell: replica => to('ranges', { node: replica.node }, replica.node) },
            { title: 'State', cell: replica => badge(works(replica) ? 'good' : 'bad', words(replica.state)) },
            {
                title: 'Role',
                cell: replica => ((isReader(replica) || replica.state !== 'unreachable') && replica.role) || UNKNOWN,
            },
            new Set(regions.values()).size > 1 && {
                title: 'Region',
                cell: replica => to('regions', {}, text(regions.get(replica.node))),
            },
            { title: 'Problem', kind: 'wide', cell: replica => fullText(replica.detail ?? 'none') },
            {
                title: 'Log position',
                kind: 'number',
                metric: '/v1/ranges: lsn',
                cell: replica => number(replica.lsn || null),
            },
            {
                title: 'Lag, records',
                kind: 'number',
                metric: 'graindb_replica_lag',
                cell: replica => number(lagOf(range, [replica])),
            },
            may('operator') &&
                range.family === 'strong' &&
                range.replicas.some(replica => mayLead(range, replica, regions)) && {
                    title: 'Action',
                    kind: 'buttons',
                    cell: replica =>
                        mayLead(range, replica, regions) &&
                        button('Make leader', () => handOver(range, replica.node), `Make leader: ${replica.node}`),
                },
        ],
        'No replicas.',
    );

function details(range) {
    const [start, end, hotKey] = ['start', 'end', 'hotKey'].map(member => nameOf(bytesIn(range, member)));
    const { keyspace } = range;
    return facts({
        Keyspace: [to('ranges', { keyspace }, text(keyspace)), ` (${range.family})`],
        Leader: range.leaderReason ? [leaderOf(range), ', because ', text(range.leaderReason)] : leaderOf(range),
        'From routing key': start ? h('code', text(start)) : 'the beginning',
        'Up to': end ? h('code', text(end)) : 'the end',
        Keys: number(range.keys),
        Size: size(range.bytes),
        Requests: rate(range.leader && range.rate),
        'Busiest key': hotKey && [
            keyspace.startsWith('system.') ? text(hotKey) : to('keys', { keyspace, key: hotKey }, text(hotKey)),
            `, ${percent(range.hotKeyShare)}`,
        ],
    });
}

const handOver = (range, node) =>
    ask({
        title: `Make ${node} the leader of range ${range.id}?`,
        explanation: 'Requests wait a moment during the hand-over. The node then leads the range whenever it is up.',
        verb: 'Hand over',
        run: () => send('POST', path`/v1/ranges/${range.id}/transfer-leader`, { node }),
        done: 'The hand-over has begun.',
    });
