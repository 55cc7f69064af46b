// The page of the ring: the nodes' shares, the way of a key, and a plan over them.
import { h } from '../base/dom.js';
import { listed, percent, size } from '../base/format.js';
import { watch } from '../base/live.js';
import { go, link } from '../base/route.js';
import { card, choice, field, form, heading, loaded, note, table, tabs, text, to } from '../base/widgets.js';
import { watchKeyspaces, watchLocation } from '../keys/store.js';
import { colourOf, ringPicture } from './arcs.js';
import { nodesCard } from './nodes.js';
import { operationsCard } from './operations.js';
import { planCard, watchPlan } from './plan.js';
import { watchNodes } from './sources.js';

const MAX_ENDED_OPERATIONS = 5;

export function ringPage(parameters) {
    const { keyspace = 'default', key } = parameters;
    const ring = watch('/v1/ring');
    const place = key ? watchLocation(keyspace, key) : null;
    const down = (watchNodes().value ?? []).filter(node => !node.live).map(node => node.name);
    return [
        heading('Ring'),
        h(
            'div.halves',
            card(
                'Shares',
                loaded(ring, ({ regions }) => regionShares(regions, parameters, down, place?.value?.ringNodes ?? [])),
            ),
            h(
                'div.stack',
                locateCard({ ...parameters, keyspace }, place),
                ring.value && planCard(ring.value, parameters),
                nodesCard(),
            ),
        ),
        operationsCard(MAX_ENDED_OPERATIONS),
    ];
}

/** Each region has its own ring. Unless the address names one, this shows that of the key. */
function regionShares(regions, parameters, down, walk) {
    const shown =
        regions.find(region => region.name === parameters.region) ??
        regions.find(region => region.nodes.some(node => node.name === walk[0])) ??
        regions[0];
    return [
        regions.length > 1 &&
            tabs(
                'Regions',
                regions.map(({ name }) => ({
                    label: text(name),
                    href: link('ring', { ...parameters, region: name }),
                    isCurrent: name === shown.name,
                })),
            ),
        shown && shares(shown, watchPlan(parameters)?.value, down, walk),
    ];
}

function shares({ name, nodes }, plan, down, walk) {
    const planned = plan?.after.regions.find(region => region.name === name)?.nodes ?? [];
    const names = [...new Set([...nodes, ...planned].map(node => node.name))];
    const rows = names.map(name => ({
        name,
        now: nodes.find(node => node.name === name),
        after: planned.find(node => node.name === name),
    }));
    const change =
        format =>
        ({ now, after }) =>
            planned.length > 0 && format(now) !== format(after)
                ? [format(now), ' → ', h('strong', format(after))]
                : format(now);
    return [
        ringPicture({ nodes, planned, names, down, walk }),
        table(
            rows,
            [
                {
                    title: 'Node',
                    cell: row => [
                        h(`i.swatch.${colourOf(names, row.name)}`),
                        to('ranges', { node: row.name }, row.name),
                    ],
                },
                {
                    title: 'Weight',
                    kind: 'number',
                    metric: '/v1/ring: weight',
                    cell: change(node => node?.weight ?? 0),
                },
                {
                    title: 'Share',
                    kind: 'number',
                    metric: '/v1/ring: share',
                    cell: change(node => percent(node?.share ?? 0)),
                },
                {
                    title: 'Holds',
                    kind: 'number',
                    metric: '/v1/ring: holds.bytes',
                    cell: row => size(row.now?.holds?.bytes),
                },
            ],
            'The ring has no nodes.',
        ),
        note(
            'An arc joins all parts of the ring that a node owns.',
            planned.length > 0 && ' The thin outer ring is the plan.',
        ),
    ];
}

/** `others` are the parameters of a plan, which stays. The key chooses the region. */
const locateCard = ({ keyspace, key, ...others }, place) =>
    card(
        'Which node has a key?',
        loaded(watchKeyspaces(), keyspaces =>
            form(
                values => go('ring', { ...others, ...values, region: null }),
                choice(
                    'Keyspace',
                    { name: 'keyspace', value: keyspace },
                    keyspaces.map(each => each.name),
                ),
                field('Key', { name: 'key', value: key, required: true }),
                h('button', 'Locate'),
            ),
        ),
        place &&
            loaded(place, ({ token, range, ringNodes, replicas, leader }) =>
                h(
                    'ol.steps',
                    h(
                        'li',
                        h('strong', leader ? `${leader} leads it.` : 'No node leads it now.'),
                        !leader && note('Idle ranges and eventual keyspaces have no leader.'),
                    ),
                    h(
                        'li',
                        'It belongs to ',
                        to('ranges', { id: range }, `range ${range}`),
                        `, with replicas on ${listed(replicas)}.`,
                    ),
                    h(
                        'li',
                        to('keys', { keyspace, key }, text(key)),
                        ' lies at ',
                        h('code', token),
                        ` on the ring, before ${ringNodes.join(' → ')}.`,
                        replicas[0] !== ringNodes[0] &&
                            note('Ranges are placed whole and by quota, so their nodes can differ from these.'),
                    ),
                ),
            ),
    );
