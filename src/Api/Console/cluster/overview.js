// The page that answers "what is wrong, and where?".
import { request } from '../base/api.js';
import { h } from '../base/dom.js';
import { duration, number, UNKNOWN } from '../base/format.js';
import { watch } from '../base/live.js';
import { link } from '../base/route.js';
import { card, empty, fullText, heading, loaded, note, table } from '../base/widgets.js';
import { sagaTable, watchSagas } from '../sagas/list.js';
import { HEALTH } from './health.js';
import { lagCard } from './lag.js';
import { loadCard } from './load.js';
import { addReading, METRIC } from './metrics.js';
import { knownNodesCard, nodesCard } from './nodes.js';
import { operationsCard } from './operations.js';
import { isCutOff } from './reach.js';
import { watchBackups, watchNodes, watchOperations, watchRanges, watchRegionsOf, watchWarnings } from './sources.js';
import { storageCard } from './storage.js';
import { CUT_OFF, verdictOf } from './verdict.js';

const MAX_SHOWN_ROWS = 3;

const watchRequests = () =>
    watch('requests', async previous =>
        addReading(previous, await (await request('GET', '/metrics')).text(), Date.now()),
    );
const latency = p99 => (p99 === null ? UNKNOWN : p99 === Infinity ? '> 60 s' : `≤\u00a0${duration(p99)}`);
const windowOf = requests => (requests?.seconds ? `last ${duration(requests.seconds)}` : 'measuring');

export function overviewPage({ list }) {
    const requests = watchRequests();
    if (list === 'requests') return [heading('Requests'), requestsCard(requests)];
    if (list === 'operations') return [heading('Operations'), operationsCard(Infinity)];
    if (list === 'warnings') return [heading('Warnings'), warningsCard()];
    const sources = {
        nodes: watchNodes(),
        ranges: watchRanges(),
        stuck: watchSagas({ status: 'stuck' }),
        operations: watchOperations(),
        requests,
    };
    const watched = watchRegionsOf(sources.nodes);
    const regions = watched?.value?.length > 1 ? watched.value : null;
    const isAlone = sources.nodes.error && regions && isCutOff(regions);
    const { tone, sentence } = verdictOf({ ...sources, regions: watched });
    const error = Object.values(sources).find(source => source.error)?.error;
    const stuck = sources.stuck.value?.items ?? [];
    return [
        h(
            `div.verdict.${tone}`,
            { 'aria-live': 'polite' },
            h('h1', sentence),
            error && h('p', isAlone ? CUT_OFF : fullText(error.message)),
        ),
        tiles(
            isAlone ? { ...sources, nodes: { value: regions.flatMap(region => region.nodes) } } : sources,
            isAlone ? 'regions' : 'ring',
        ),
        watchWarnings().value?.length > 0 && warningsCard(),
        h('div.halves', isAlone ? knownNodesCard(regions) : nodesCard(), requestsCard(requests)),
        regions && lagCard(regions),
        stuck.length > 0 && card('Sagas that wait for a person', sagaTable(stuck.slice(0, MAX_SHOWN_ROWS))),
        !isAlone && operationsCard(MAX_SHOWN_ROWS),
        !isAlone && loadCard(),
        !isAlone && storageCard(),
        !sources.nodes.error && backupsCard(watchBackups().value),
    ];
}

function tiles({ nodes, ranges, stuck, operations, requests }, nodesPage) {
    const counted = (found, tone) => [number(found), found > 0 ? tone : 'plain'];
    const requestList = link('overview', { list: 'requests' });
    return h(
        'div.tiles',
        tile('Nodes up', link(nodesPage), nodesPage === 'ring' ? '/v1/nodes' : '/v1/regions', nodes, all => [
            `${all.filter(node => node.live).length} of ${all.length}`,
            all.every(node => node.live) ? 'good' : 'bad',
        ]),
        ['healthy', 'degraded', 'unavailable'].map(health =>
            tile(`Ranges ${health}`, link('ranges', { health }), '/v1/ranges', ranges, all =>
                counted(all.filter(range => range.health === health).length, HEALTH[health]),
            ),
        ),
        tile('Warnings', link('overview', { list: 'warnings' }), '/v1/nodes', watchWarnings(), all =>
            counted(all.length, 'warn'),
        ),
        tile(
            'Stuck sagas',
            link('sagas', { group: 'stuck' }),
            '/v1/sagas?status=stuck',
            stuck,
            ({ items, cursor, region }) =>
                cursor || region
                    ? [`${cursor ? '≥ ' : ''}${items.length}${region ? ` in ${region}` : ''}`, 'warn']
                    : counted(items.length, 'warn'),
        ),
        tile('Operations under way', link('overview', { list: 'operations' }), '/v1/operations', operations, all =>
            counted(all.filter(operation => operation.state === 'running').length, 'plain'),
        ),
        tile(`Requests here, ${windowOf(requests.value)}`, requestList, METRIC, requests, ({ total, seconds }) =>
            counted(seconds ? total.requests : null, 'plain'),
        ),
        tile(`p99 here, ${windowOf(requests.value)}`, requestList, METRIC, requests, ({ total }) => [
            latency(total.p99),
            'plain',
        ]),
        tile(`Errors here, ${windowOf(requests.value)}`, requestList, METRIC, requests, ({ total, seconds }) =>
            counted(seconds ? total.errors : null, 'warn'),
        ),
    );
}

function tile(label, href, metric, source, read) {
    const [figure, tone] = source.error ? ['unknown', 'bad'] : source.value ? read(source.value) : ['…', 'plain'];
    return h(`a.tile.${tone}`, { href }, h('span', label), h('strong', figure), h('code', { title: metric }, metric));
}

/** Those that `graindb status` prints. */
const warningsCard = () =>
    card(
        'Warnings of the nodes',
        loaded(watchWarnings(), warnings =>
            warnings.length > 0 ? warnings.map(warning => h('p', fullText(warning))) : empty('No warnings.'),
        ),
    );

function backupsCard(backups) {
    if (!backups) return false;
    const { newest, ageSeconds, everySeconds, lastError } = backups;
    return card('Backups', [
        h('p', newest ? `The newest backup is ${duration(ageSeconds)} old: ${newest}` : 'No backup has succeeded yet.'),
        Boolean(lastError) && h('p', fullText(`The last attempt failed: ${lastError}`)),
        note(everySeconds ? `The cluster takes one every ${duration(everySeconds)}.` : 'The cluster has no schedule.'),
    ]);
}

const requestsCard = source =>
    card(
        'Requests here',
        loaded(source, requests => [
            table(
                requests.operations,
                [
                    { title: 'Operation', cell: row => row.name },
                    { title: 'Requests', kind: 'number', metric: `${METRIC}_count`, cell: row => number(row.requests) },
                    { title: 'p99', kind: 'number', metric: `${METRIC}_bucket`, cell: row => latency(row.p99) },
                    { title: 'Errors', kind: 'number', metric: `${METRIC}_count`, cell: row => number(row.errors) },
                ],
                requests.seconds ? 'No requests for data.' : 'The first figures come in a few seconds.',
            ),
            note(
                `Only requests to ${location.host}, ${windowOf(requests)}. ` +
                    'A missing key or a failed condition is no error.',
            ),
        ]),
    );
