// The values of a page of keys as a table, with the members of JSON objects as columns.
import { h } from '../base/dom.js';
import { count, size } from '../base/format.js';
import { readable } from '../base/json.js';
import { card, empty, loaded, note, problem, text } from '../base/widgets.js';
import { PAGE_BYTES, PREVIEW_BYTES, sizeOfAll, watchPreviews } from './previews.js';

const MAX_COLUMNS = 6;
const MAX_CELL_LENGTH = 120;

const isNumber = json => /^-?\d/.test(json);
/** Cut first, because escapes are dear to replace. One character can take the 12 of two escapes. */
const shown = json => readable(json.slice(0, 12 * MAX_CELL_LENGTH));
const withoutQuotes = json =>
    shown(json).replace(/\\(["\\/])|"/g, (_, escaped = '') => escaped) || h('span.muted', '""');
const cut = content => (content instanceof Node ? content : text(content, MAX_CELL_LENGTH));

/**
 * `rows` are `{ name, label, href, version, readAt }`, and undefined while the list has not come. `pager` repeats the
 * links to other pages below the table.
 */
export function valuesCard(keyspace, rows, pager) {
    if (!rows?.length) return card('Values', empty('Choose a folder or a key, or type the name of a key above.'));
    return card(
        'Values',
        loaded(watchPreviews(keyspace, rows), ({ previews, error, isWaiting }) => {
            const { columns, further } = columnsOf(rows.map(({ name }) => previews.get(name)?.members ?? []));
            const sizes = sizeOfAll(previews);
            return [
                error && problem(error.message),
                h('div.sideways', { tabindex: 0 }, table(rows, previews, columns)),
                note(
                    `${count(rows.length, 'key')} on this page. `,
                    isWaiting && 'The node limits the rate of reads, so the other values follow slowly. ',
                    further > 0 && `Open a key to see ${count(further, 'further member')}. `,
                    [...previews.values()].some(({ isCut }) => isCut) &&
                        `The table reads the first ${size(PREVIEW_BYTES)} of a value. `,
                    sizes >= PAGE_BYTES &&
                        previews.size < rows.length &&
                        `It has stopped after values of ${size(sizes)} in all.`,
                ),
            ];
        }),
        pager,
    );
}

/** The members that most rows have, in the order in which they first occur. So one odd row decides nothing. */
function columnsOf(membersByRow) {
    const found = new Map();
    for (const [name, json] of membersByRow.flatMap(members => [...members])) {
        const { rows = 0, hasOnlyNumbers = true } = found.get(name) ?? {};
        found.set(name, {
            name,
            rows: rows + 1,
            hasOnlyNumbers: hasOnlyNumbers && (isNumber(json) || json === 'null'),
        });
    }
    const all = [...found.values()];
    const chosen = all.toSorted((left, right) => right.rows - left.rows).slice(0, MAX_COLUMNS);
    return { columns: all.filter(column => chosen.includes(column)), further: all.length - chosen.length };
}

const kindOf = column => (column.hasOnlyNumbers ? 'number' : 'member');

const table = (rows, previews, columns) =>
    h(
        'table.values',
        h(
            'thead',
            h(
                'tr',
                h('th', { scope: 'col' }, 'Key'),
                columns.map(column =>
                    h(`th.${kindOf(column)}`, { scope: 'col' }, cut(withoutQuotes(JSON.stringify(column.name)))),
                ),
                columns.length === 0 && h('th', { scope: 'col' }, 'Value'),
            ),
        ),
        h(
            'tbody',
            rows.map(({ name, label, href }) =>
                h(
                    'tr',
                    { onclick: event => open(event, href) },
                    h('th', { scope: 'row' }, h('a', { href }, cut(label))),
                    cells(previews.get(name), columns),
                ),
            ),
        ),
    );

/** A click on the link is the browser's, which may open a new tab. One that ends a selection of text opens nothing. */
function open(event, href) {
    if (!event.target.closest('a') && getSelection().isCollapsed) location.hash = href;
}

function cells(preview, columns) {
    if (!columns.some(({ name }) => preview?.members?.has(name)))
        return h('td.whole', { colspan: Math.max(columns.length, 1) }, wholeValue(preview));
    return columns.map(column => {
        const json = preview.members.get(column.name);
        // The member may lie in the part that was not read.
        return h(`td.${kindOf(column)}`, json === undefined ? preview.isCut && h('span.muted', '…') : member(json));
    });
}

function member(json) {
    if (json.startsWith('"')) return cut(withoutQuotes(json));
    return isNumber(json) ? cut(json) : h(json === 'null' ? 'code.muted' : 'code', cut(shown(json)));
}

function wholeValue(preview) {
    if (!preview) return h('span.muted', 'not loaded');
    if (preview.length === 0) return h('span.muted', 'empty');
    if (preview.text === null) return h('span.muted', `${size(preview.length)}, not text`);
    return h('code', cut(preview.isJson ? shown(preview.text) : preview.text));
}
