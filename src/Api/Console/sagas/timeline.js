// A saga's history: steps, attempts, undos and what people did.
import { get, path } from '../base/api.js';
import { h } from '../base/dom.js';
import { exactTime, words } from '../base/format.js';
import { pretty } from '../base/json.js';
import { watch } from '../base/live.js';
import { withQuery } from '../base/route.js';
import { card, code, fullText, loaded, note, text, to } from '../base/widgets.js';

const PAGE_EVENTS = 100;
const DOCUMENTS = ['input', 'output', 'payload', 'details'];
const TONES = {
    stepCompleted: 'good',
    undoCompleted: 'good',
    attemptFailed: 'bad',
    stepRejected: 'bad',
    stuck: 'warn',
    deadlinePassed: 'warn',
    failedOver: 'warn',
};

/** Without `from` it shows the newest events. */
export function timelineCard({ id, rows }, from) {
    const first = Math.max(from ? parseInt(from, 10) || 0 : rows - PAGE_EVENTS, 0);
    const url = withQuery(path`/v1/sagas/${id}/history`, { from: first, limit: PAGE_EVENTS });
    return card(
        'Time line',
        loaded(
            watch(url, () => get(url, DOCUMENTS), { polls: false, revision: rows }),
            ({ events }) => [
                first > 0 && to('sagas', { id, from: Math.max(first - PAGE_EVENTS, 0) }, 'Earlier'),
                h('ol.timeline', events.map(item)),
                first + PAGE_EVENTS < rows && to('sagas', { id, from: first + PAGE_EVENTS }, 'Later'),
            ],
        ),
    );
}

const item = row =>
    h(
        `li.${TONES[row.event] ?? 'plain'}`,
        h('time.muted', exactTime(row.at)),
        h(
            'div',
            row.step && h('strong', text(row.step), ': '),
            describe(row),
            row.actor && [' by ', text(row.actor)],
            row.reason && note(fullText(row.reason)),
            DOCUMENTS.filter(name => row[name] && row[name] !== 'null').map(name =>
                h('details', h('summary', name), code(pretty(row[name]))),
            ),
        ),
    );

function describe(row) {
    switch (row.event) {
        case 'attemptFailed':
            return `${row.isUndo ? 'undo ' : ''}attempt ${row.attempt} failed`;
        case 'signalReceived':
            return ['signal ', text(row.name), ' received'];
        case 'moved':
            return `moved to version ${row.version}`;
        case 'operator':
            return words(row.action);
        case 'ended':
            return `ended: ${words(row.status)}`;
        default:
            return words(row.event).replace(/^step /, '');
    }
}
