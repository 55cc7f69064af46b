// Plans a change of the ring, shows its cost, and commits it.
import { path, send } from '../base/api.js';
import { ask } from '../base/dialog.js';
import { h } from '../base/dom.js';
import { count, duration, listed, number, size, UNKNOWN } from '../base/format.js';
import { paint } from '../base/live.js';
import { caller } from '../base/session.js';
import { button, card, choice, field, note, table } from '../base/widgets.js';

const MAX_WEIGHT = 1000;

let plan = null;

/** A plan ends with the sign-in that made it. */
export function currentPlan() {
    if (plan?.caller !== caller) plan = null;
    return plan;
}

function show(next) {
    plan = next;
    paint();
}

export const planCard = ring =>
    card(
        'Plan',
        h(
            'div.stack',
            currentPlan()
                ? preview()
                : h('p.muted', 'See what another weight, one node more or one less would move, before anything moves.'),
        ),
        h(
            'div.row',
            button(plan ? 'Plan again' : 'Plan a change', () => askForChange(ring)),
            plan && button('Discard', () => show(null)),
            plan?.change.add.length === 0 && !plan.refusal && h('button.primary', { onclick: commit }, 'Commit plan'),
        ),
    );

function cost() {
    if (plan.refusal) return `This plan cannot be carried out: ${plan.refusal}`;
    if (plan.moves.length === 0) return 'No data moves. Leaders may change.';
    const copies = plan.moves.filter(move => move.to);
    const atLeast = copies.some(move => move.bytes === null) ? 'at least ' : '';
    const bytes = `${atLeast}${size(copies.reduce((sum, move) => sum + move.bytes, 0))}`;
    const moves = count(plan.moves.length, 'replica moves', 'replicas move');
    return `${moves}: ${bytes} in about ${duration(plan.forecastSeconds)}.`;
}

const preview = () => [
    h('strong', cost()),
    plan.pairs.length > 0 &&
        table(plan.pairs, [
            { title: 'From', cell: pair => pair.from ?? UNKNOWN },
            { title: 'To', cell: pair => pair.to ?? UNKNOWN },
            { title: 'Ranges', kind: 'number', cell: pair => number(pair.ranges) },
            { title: 'Size', kind: 'number', cell: pair => size(pair.bytes) },
        ]),
    plan.change.add.length > 0 &&
        note('A plan that adds a node is only a preview. Start the node, and it gets its share.'),
];

function askForChange(ring) {
    const nodes = ring.regions.flatMap(region => region.nodes);
    ask({
        title: 'Plan a change',
        explanation: 'A node gets ranges and leaders by its weight. Nothing changes until you commit the plan.',
        fields: [
            h(
                'div.row',
                nodes.map(({ name, weight }) =>
                    field(`Weight of ${name}`, {
                        name: `weight ${name}`,
                        type: 'number',
                        step: 'any',
                        min: 0,
                        max: MAX_WEIGHT,
                        value: weight,
                        required: true,
                    }),
                ),
            ),
            choice(
                'Remove a node for good',
                { name: 'removed', none: 'none' },
                nodes.map(node => node.name),
            ),
            field('Add a node with this name', { name: 'added' }),
            ring.regions.length > 1 &&
                choice(
                    'In the region',
                    { name: 'region' },
                    ring.regions.map(region => region.name),
                ),
        ],
        verb: 'Preview',
        async run({ added, region = ring.regions[0].name, removed, ...values }) {
            const weightOf = node => Number(values[`weight ${node.name}`]);
            const change = {
                add: added ? [{ name: added, region }] : [],
                remove: removed ? [removed] : [],
                weights: Object.fromEntries(
                    nodes.filter(node => weightOf(node) !== node.weight).map(node => [node.name, weightOf(node)]),
                ),
            };
            show({ caller, ...(await send('POST', '/v1/ring/plan', change)), change });
        },
    });
}

function commit() {
    const { id, change } = plan;
    const effects = [
        ...Object.entries(change.weights).map(([name, weight]) => `${name} gets weight ${weight}`),
        ...change.remove.map(name => `${name} leaves for good`),
    ];
    ask({
        title: 'Commit this plan?',
        explanation: [effects.length > 0 && `${listed(effects)}. `, cost()],
        verb: 'Commit',
        async run() {
            await send('POST', path`/v1/ring/plan/${id}/commit`);
            show(null);
        },
        done: 'The plan is being carried out.',
    });
}
