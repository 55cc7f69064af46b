// Plans a change of the ring, shows its cost, and commits it.
import { path, send } from '../base/api.js';
import { ask } from '../base/dialog.js';
import { h } from '../base/dom.js';
import { count, duration, listed, number, size, UNKNOWN } from '../base/format.js';
import { paint, watch } from '../base/live.js';
import { go, link } from '../base/route.js';
import { may } from '../base/session.js';
import { button, card, choice, field, loaded, note, refresh, table, text, to } from '../base/widgets.js';

const MAX_WEIGHT = 1000;
const MAX_NAMED_RANGES = 12;
/** The parameter for the weight of a node is this and its name. */
const WEIGHT = 'weight.';

/** The change in the parameters of an address, as the API takes it; null if they have none. */
function changeOf({ add, addIn, remove, ...others }) {
    const weights = Object.entries(others)
        .filter(([name]) => name.startsWith(WEIGHT))
        .map(([name, weight]) => [name.slice(WEIGHT.length), Number(weight)]);
    if (!add && !remove && weights.length === 0) return null;
    return {
        add: add ? [{ name: add, region: addIn }] : [],
        remove: remove ? [remove] : [],
        weights: Object.fromEntries(weights),
    };
}

/** Watches the plan for the change in an address; null without one. An address has no id, because plans expire. */
export function watchPlan(parameters) {
    const change = changeOf(parameters);
    if (!change || !may('operator')) return null;
    // Each request stores a plan in the catalog.
    const load = () => send('POST', '/v1/ring/plan', change);
    return { ...watch(link('plan', { change: JSON.stringify(change) }), load, { isSnapshot: true }), change };
}

export function planCard(ring, parameters) {
    if (!may('operator'))
        return changeOf(parameters) && card('Plan', note('To see this plan, you need the role operator.'));
    const source = watchPlan(parameters);
    const { value: plan, change } = source ?? {};
    const canCommit = plan && !plan.refusal && change.add.length === 0;
    return card(
        'Plan',
        source
            ? [h('p', effectsOf(change)), loaded(source, () => preview(plan, change))]
            : h('p.muted', 'See what another weight, one node more or one less would move, before anything moves.'),
        h(
            'div.row',
            button(source ? 'Plan again' : 'Plan a change', () => askForChange(ring, change)),
            source && button('Discard', () => go('ring')),
            canCommit && h('button.primary', { onclick: () => commit(plan, change) }, 'Commit plan'),
            source && refresh(source),
        ),
    );
}

const effectsOf = ({ add, remove, weights }) =>
    `${listed([
        ...Object.entries(weights).map(([name, weight]) => `${name} gets weight ${weight}`),
        ...remove.map(name => `${name} leaves for good`),
        ...add.map(({ name }) => `${name} joins`),
    ])}.`;

function cost(plan) {
    if (plan.refusal) return `This plan cannot be carried out: ${plan.refusal}`;
    return `${costOfData(plan)} ${costOfLeaders(plan)}`;
}

function costOfData({ moves, forecastSeconds }) {
    if (moves.length === 0) return 'No data moves.';
    const copies = moves.filter(move => move.to);
    const atLeast = copies.some(move => move.bytes === null) ? 'at least ' : '';
    const bytes = `${atLeast}${size(copies.reduce((sum, move) => sum + move.bytes, 0))}`;
    return `${count(moves.length, 'replica moves', 'replicas move')}: ${bytes} in about ${duration(forecastSeconds)}.`;
}

function costOfLeaders({ leaders }) {
    if (!leaders) return 'Leaders may change: a node of 0.7.0 has made this plan, and does not name them.';
    return leaders.length === 0 ? 'No leader moves.' : `${count(leaders.length, 'leader moves', 'leaders move')}.`;
}

const preview = (plan, change) => [
    h('strong', cost(plan)),
    plan.pairs.length > 0 &&
        table(plan.pairs, [
            { title: 'From', cell: pair => pair.from ?? UNKNOWN },
            { title: 'To', cell: pair => pair.to ?? UNKNOWN },
            { title: 'Ranges', kind: 'number', cell: pair => number(pair.ranges) },
            { title: 'Size', kind: 'number', cell: pair => size(pair.bytes) },
        ]),
    !plan.refusal && plan.leaders?.length > 0 && leaderTable(plan.leaders),
    change.add.length > 0 && note('A plan that adds a node is only a preview. Start the node, and it gets its share.'),
];

const leaderTable = leaders =>
    table(
        [...Map.groupBy(leaders, ({ from, to }) => `${from} ${to}`).values()],
        [
            { title: 'Leader now', cell: ([first]) => first.from },
            { title: 'Leader afterwards', cell: ([first]) => first.to },
            {
                title: 'Ranges',
                kind: 'wide',
                cell: pair =>
                    h(
                        'span.row',
                        pair
                            .slice(0, MAX_NAMED_RANGES)
                            .map(({ range, keyspace }) => to('ranges', { id: range }, `${range} of `, text(keyspace))),
                        pair.length > MAX_NAMED_RANGES && `and ${number(pair.length - MAX_NAMED_RANGES)} more`,
                    ),
            },
        ],
    );

/** `shown` is the change whose plan is on the screen, if there is one. */
function askForChange(ring, shown) {
    const nodes = ring.regions.flatMap(region => region.nodes);
    ask({
        title: 'Plan a change',
        explanation: 'A node gets ranges and leaders by its weight. Nothing changes until you commit the plan.',
        fields: [
            h(
                'div.row',
                nodes.map(({ name, weight }) =>
                    field(`Weight of ${name}`, {
                        name: WEIGHT + name,
                        type: 'number',
                        step: 'any',
                        min: 0,
                        max: MAX_WEIGHT,
                        value: shown && Object.hasOwn(shown.weights, name) ? shown.weights[name] : weight,
                        required: true,
                    }),
                ),
            ),
            choice(
                'Remove a node for good',
                { name: 'remove', none: 'none', value: shown?.remove[0] },
                nodes.map(node => node.name),
            ),
            field('Add a node with this name', { name: 'add', value: shown?.add[0]?.name }),
            ring.regions.length > 1 &&
                choice(
                    'In the region',
                    { name: 'addIn', value: shown?.add[0]?.region },
                    ring.regions.map(region => region.name),
                ),
        ],
        verb: 'Preview',
        async run({ add, addIn, remove, ...fields }) {
            const weights = nodes
                .filter(({ name, weight }) => Number(fields[WEIGHT + name]) !== weight)
                .map(({ name }) => [WEIGHT + name, fields[WEIGHT + name]]);
            const parameters = { add, addIn: add && addIn, remove, ...Object.fromEntries(weights) };
            if (!changeOf(parameters)) throw new Error('Change a weight, or name a node.');
            return parameters;
        },
        next: parameters => go('ring', parameters),
    });
}

const commit = (plan, change) =>
    ask({
        title: 'Commit this plan?',
        explanation: `${effectsOf(change)} ${cost(plan)}`,
        verb: 'Commit',
        run: () => send('POST', path`/v1/ring/plan/${plan.id}/commit`),
        next() {
            go('ring');
            paint(); // drops the plan at once, which the dialog would else ask for again
        },
        done: 'The plan is being carried out.',
    });
