// The page of one saga or order.
import { get, path, serverNow } from '../base/api.js';
import { h } from '../base/dom.js';
import { number, time, UNKNOWN, words } from '../base/format.js';
import { pretty } from '../base/json.js';
import { watch } from '../base/live.js';
import { may } from '../base/session.js';
import { badge, card, code, facts, fullText, loaded, note, table, text } from '../base/widgets.js';
import { isBackward, sagaButtons, stepButtons } from './actions.js';
import { isStuck, ORDER_DEFINITION, statusOf, toneOf } from './list.js';
import { timelineCard } from './timeline.js';

const ADVICE = {
    stuckForward: 'A step keeps failing. Fix the cause and retry the step, or do its work by hand and skip it.',
    stuckBackward:
        'The saga is turning back, and undoing a step keeps failing. ' +
        'Fix the cause and retry the step, or undo it by hand and mark it undone.',
};

const MEANINGS = {
    leftOut: 'Its condition was false, so it was never called.',
    failed: 'It is optional, so the saga went on after its last attempt. It may have had its effect.',
};

// For other causes, such as a full log or a missing compensation, the saga's reason says what holds.
const keepsFailing = saga => !saga.paused && saga.steps.some(step => step.name === saga.step && step.retryAt);

export function sagaPage(id, from) {
    const url = path`/v1/sagas/${id}`;
    return loaded(
        watch(url, () => get(url, ['input'])),
        saga => {
            const isOrder = saga.definition === ORDER_DEFINITION;
            return [
                h(
                    `div.verdict.${toneOf(saga)}`,
                    h('h1', isOrder ? 'Order ' : 'Saga ', text(saga.id), ` is ${statusOf(saga)}.`),
                    saga.reason && h('p', fullText(saga.reason)),
                    keepsFailing(saga) && ADVICE[saga.status] && h('p', ADVICE[saga.status]),
                    h('div.row', sagaButtons(saga)),
                ),
                card('Steps', stepTable(saga)),
                h(
                    'div.halves',
                    timelineCard(saga, from),
                    h('div.stack', isOrder && orderCard(saga), detailsCard(saga)),
                ),
            ];
        },
    );
}

function stepBadge(saga, step) {
    if (isStuck(saga) && saga.step === step.name) return badge('warn', 'stuck');
    return badge({ completed: 'good', rejected: 'bad', failed: 'bad' }[step.status] ?? 'plain', words(step.status));
}

/** What a step that has not begun waits for; null if it waits for nothing, or will never begin. */
function waitOf(saga, { waitsFor, beginsAt }) {
    if (saga.endedAt || isBackward(saga)) return null;
    // A timer that has ended begins no step while the saga is paused or stuck.
    if (beginsAt && Date.parse(beginsAt) <= serverNow()) return `its timer ended at ${time(beginsAt)}`;
    if (waitsFor) return ['waits for the signal ', text(waitsFor), beginsAt && `, at most until ${time(beginsAt)}`];
    return beginsAt && `waits until ${time(beginsAt)}`;
}

const stepTable = saga =>
    table(
        saga.steps,
        [
            { title: 'Step', cell: step => [text(step.name), step.kind === 'pivot' && note('point of no return')] },
            { title: 'Status', cell: step => stepBadge(saga, step) },
            { title: 'Service', cell: step => text(step.service) },
            { title: 'Failed attempts', kind: 'number', cell: step => number(step.failedAttempts) },
            {
                title: 'Reason',
                kind: 'wide',
                cell: step => [
                    waitOf(saga, step) ?? text(step.reason ?? UNKNOWN),
                    MEANINGS[step.status] && note(MEANINGS[step.status]),
                    step.retryAt && !saga.paused && note(`tries again by itself at ${time(step.retryAt)}`),
                ],
            },
            may('writer') &&
                !saga.endedAt && {
                    title: 'Action',
                    kind: 'buttons',
                    cell: step => h('span.row', stepButtons(saga, step)),
                },
        ],
        'No steps.',
    );

const orderCard = saga =>
    card(
        'Order',
        loaded(watch(path`/v1/orders/${saga.id}`), order => [
            facts({
                Customer: text(order.customer ?? UNKNOWN),
                Account: text(order.payment?.account ?? UNKNOWN),
                Amount: order.amount ?? UNKNOWN,
            }),
            table(
                order.lines ?? [],
                [
                    { title: 'Article', cell: line => text(line.sku) },
                    { title: 'Pieces', kind: 'number', cell: line => number(line.quantity) },
                ],
                'No articles.',
            ),
        ]),
    );

const detailsCard = saga =>
    card(
        'Details and input',
        facts({
            Definition: [text(saga.definition), `, version ${saga.version}`],
            Started: time(saga.startedAt),
            Ended: saga.endedAt && time(saga.endedAt),
            Deadline: saga.deadline && [time(saga.deadline), ' ', saga.overdue && badge('warn', 'overdue')],
        }),
        code(pretty(saga.input)),
    );
