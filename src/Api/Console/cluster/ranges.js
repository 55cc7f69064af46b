// The page with all ranges, unhealthy first.
import { h } from '../base/dom.js';
import { count, number, rate, size, words } from '../base/format.js';
import { go } from '../base/route.js';
import { badge, card, choice, field, form, heading, loaded, table, text, to } from '../base/widgets.js';
import { byAttention, HEALTH, isReader, lagOf, leaderOf, waitingForRegion, works } from './health.js';
import { heatMap } from './heat.js';
import { rangePage } from './range.js';
import { watchRanges } from './sources.js';

const PAGE_ROWS = 25;

export function rangesPage({ id, from, ...filter }) {
    if (id) return rangePage(id);
    return [
        heading(
            'Ranges',
            form(
                values => go('ranges', values),
                field('Range number', { name: 'id', type: 'number', min: 0, required: true }),
                h('button', 'Open'),
            ),
        ),
        loaded(watchRanges(), ranges => [
            // A visitor who follows a number from the overview wants its list first.
            !filter.health &&
                !filter.node &&
                !filter.leader &&
                !from &&
                card('Heat', heatMap(ranges.filter(range => !filter.keyspace || range.keyspace === filter.keyspace))),
            card(
                'Ranges, unhealthy first',
                filterForm(ranges, filter),
                list(ranges, filter, Math.max(parseInt(from, 10) || 0, 0)),
            ),
        ]),
    ];
}

function filterForm(ranges, filter) {
    const nodes = ranges.flatMap(range => range.replicas.map(replica => replica.node));
    const by = (label, name, options) =>
        choice(
            label,
            { name, value: filter[name], none: 'any' },
            [...new Set([...options, filter[name]])].filter(Boolean).sort(),
        );
    return form(
        values => go('ranges', values),
        by('Health', 'health', Object.keys(HEALTH)),
        by(
            'Keyspace',
            'keyspace',
            ranges.map(range => range.keyspace),
        ),
        by('Replica on', 'node', nodes),
        by('Led by', 'leader', nodes),
        h('button', 'Filter'),
    );
}

function list(ranges, filter, from) {
    const found = ranges
        .filter(range => ['health', 'keyspace', 'leader'].every(name => !filter[name] || range[name] === filter[name]))
        .filter(range => !filter.node || range.replicas.some(replica => replica.node === filter.node))
        .sort(byAttention);
    const shown = found.slice(from, from + PAGE_ROWS);
    return [
        table(
            shown,
            [
                { title: 'Range', cell: range => to('ranges', { id: range.id }, `Range ${range.id}`) },
                {
                    title: 'Health',
                    cell: range => [
                        badge(HEALTH[range.health], range.health),
                        waitingForRegion(range).length > 0 && [' ', badge('warn', 'keys locked')],
                    ],
                },
                { title: 'Keyspace', cell: range => text(range.keyspace) },
                { title: 'Leader', cell: leaderOf },
                {
                    title: 'Replicas',
                    kind: 'wide',
                    cell: range => h('span.row', range.replicas.toSorted(votersFirst).map(replicaLabel)),
                },
                {
                    title: 'Lag, records',
                    kind: 'number',
                    metric: 'graindb_replica_lag',
                    cell: range => number(lagOf(range)),
                },
                { title: 'Keys', kind: 'number', metric: '/v1/ranges: keys', cell: range => number(range.keys) },
                { title: 'Size', kind: 'number', metric: '/v1/ranges: bytes', cell: range => size(range.bytes) },
                {
                    title: 'Requests',
                    kind: 'number',
                    metric: '/v1/ranges: rate',
                    cell: range => rate(range.leader && range.rate),
                },
            ],
            'No range matches.',
        ),
        h(
            'p.row.note',
            shown.length > 0 &&
                h(
                    'span',
                    `${from + 1} to ${from + shown.length} of ${count(found.length, 'range')}. ` +
                        'A dash is a figure that no node reports.',
                ),
            from > 0 && to('ranges', { ...filter, from: Math.max(from - PAGE_ROWS, 0) }, 'Previous'),
            from + PAGE_ROWS < found.length && to('ranges', { ...filter, from: from + PAGE_ROWS }, 'Next'),
        ),
    ];
}

const votersFirst = (left, right) => isReader(left) - isReader(right) || left.node.localeCompare(right.node);

function replicaLabel(replica) {
    const name = isReader(replica) ? `reader ${replica.node}` : replica.node;
    return works(replica)
        ? h(isReader(replica) ? 'span.muted' : 'span', name)
        : h('span.failing', `${name} ${words(replica.state)}`);
}
