// The page of regions: which of them answer, and who is how far behind whom. /v1/regions also answers in a region that
// is cut off.
import { h } from '../base/dom.js';
import { count, duration, listed, shorten, UNKNOWN } from '../base/format.js';
import { may } from '../base/session.js';
import { badge, card, code, fullText, heading, loaded, note, table, text, to } from '../base/widgets.js';
import { lagCard } from '../cluster/lag.js';
import { operationsCard } from '../cluster/operations.js';
import { findingsOf, isCutOff, lagsOf } from '../cluster/reach.js';
import { watchOperations, watchRanges, watchRegions } from '../cluster/sources.js';
import { CUT_OFF, summarize } from '../cluster/verdict.js';
import { failoverButton } from './failover.js';
import { lostCard } from './lost.js';

const MAX_ENDED_OPERATIONS = 3;
const MAX_NAMED_KEYSPACES = 4;

export const regionsPage = parameters =>
    loaded(watchRegions(), regions => {
        if (regions.length === 1) return onlyRegion(regions[0]);
        const ranges = watchRanges().value;
        // Operations need the catalog, as a failover does. Ranges are also known without it.
        const catalog = watchOperations();
        const { tone, sentence } = verdictOf(regions);
        return [
            h(
                `div.verdict.${tone}`,
                { 'aria-live': tone !== 'good' && 'polite' },
                h('h1', sentence),
                catalog.error && h('p', isCutOff(regions) ? CUT_OFF : fullText(catalog.error.message)),
            ),
            card('Regions', regionTable(regions, ranges, Boolean(catalog.value))),
            lagCard(regions),
            !catalog.error && [lostCard(parameters), operationsCard(MAX_ENDED_OPERATIONS)],
        ];
    });

const onlyRegion = ({ name, nodes }) => [
    heading('Regions'),
    card(
        'This database has one region',
        h(
            'p',
            'The region ',
            h('strong', text(name)),
            ` has ${count(nodes.length, 'node')}. ` +
                'With more regions, this page shows who is how far behind whom, and fails a region over.',
        ),
        h('p.muted', 'A node joins another region with --region. To try three regions in one process:'),
        code('graindb --data regions \\\n    --regions eu,us,ap'),
    ),
];

function verdictOf(regions) {
    const down = regions
        .filter(region => region.reachable)
        .flatMap(region => region.nodes)
        .filter(node => !node.live);
    const findings = [
        ...findingsOf(regions),
        ...(down.length > 0 ? [['bad', `${count(down.length, 'node is', 'nodes are')} down`]] : []),
    ];
    if (findings.length > 0) return summarize(findings);
    const [worst] = lagsOf(regions);
    const lag = worst ? `, and no reader is more than ${duration(worst.seconds)} behind` : '';
    return { tone: 'good', sentence: `All ${regions.length} regions respond${lag}.` };
}

const holds = ({ nodes }, replica) => nodes.some(node => node.name === replica.node);

/** The keyspaces of users that have a strong range at home in the region. A range's first replica is at home. */
const keyspacesIn = (region, ranges) =>
    [
        ...new Set(
            ranges
                .filter(
                    range =>
                        range.family === 'strong' &&
                        !range.keyspace.startsWith('system.') &&
                        holds(region, range.replicas[0]),
                )
                .map(range => range.keyspace),
        ),
    ].sort();

/** `ranges` is undefined while they are not known. */
const regionTable = (regions, ranges, hasCatalog) =>
    table(regions, [
        {
            title: 'Region',
            cell: region => [
                h('strong', text(region.name)),
                h('span.muted', region.isWitness && ' witness', region.isOwn && ' (here)'),
            ],
        },
        { title: 'State', cell: region => (region.reachable ? badge('good', 'responds') : badge('bad', 'silent')) },
        {
            title: 'Nodes',
            cell: region =>
                h(
                    'span.row',
                    region.nodes.map(node => nodeLabel(node, region)),
                ),
        },
        {
            title: 'Home of',
            cell: region =>
                region.isWitness
                    ? 'nothing: it only votes'
                    : ranges
                      ? keyspaceLinks(keyspacesIn(region, ranges))
                      : UNKNOWN,
        },
        ranges && hasCatalog && { title: 'If it is lost', kind: 'wide', cell: region => prospect(region, ranges) },
        ranges &&
            hasCatalog &&
            may('admin') && {
                title: 'Action',
                kind: 'buttons',
                cell: region => failoverButton(region, regions, keyspacesIn(region, ranges)),
            },
    ]);

const nodeLabel = ({ name, live }, region) =>
    live ? to('ranges', { node: name }, name) : h('span.failing', `${name} ${region.reachable ? 'down' : 'silent'}`);

const keyspaceLinks = names =>
    names.length === 0
        ? 'no keyspace'
        : h(
              'span.row',
              names.slice(0, MAX_NAMED_KEYSPACES).map(keyspace => to('ranges', { keyspace }, text(keyspace))),
              names.length > MAX_NAMED_KEYSPACES &&
                  h('span', { title: shorten(listed(names), 1000) }, `and ${names.length - MAX_NAMED_KEYSPACES} more`),
          );

function prospect(region, ranges) {
    if (!region.canFailOver) return [badge('warn', 'no failover'), note(fullText(region.whyNot))];
    if (region.isWitness) return 'no data is affected';
    const confined = keyspacesIn(
        region,
        ranges.filter(range => range.replicas.every(replica => holds(region, replica))),
    );
    return [
        'a failover is possible',
        confined.length > 0 && note('Not for ', text(listed(confined)), ': no reader in another region.'),
    ];
}
