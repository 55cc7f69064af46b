// The values of a page of keys as a table, with the members of JSON objects as columns.
import { h } from '../base/dom.js';
import { count, size } from '../base/format.js';
import { compact, readable } from '../base/json.js';
import { card, empty, loaded, note, problem, text } from '../base/widgets.js';
import { pastNotice } from './moment.js';
import { PAGE_BYTES, PREVIEW_BYTES, sizeOfAll, watchPreviews } from './previews.js';
import { hexPreview, inOneLine } from './value.js';

const MAX_COLUMNS = 6;
const MAX_CELL_LENGTH = 120;

const isNumber = json => /^-?\d/.test(json);
/** Cut first, because escapes are dear to replace. One character can take the 12 of two escapes. */
const shown = json => readable(json.slice(0, 12 * MAX_CELL_LENGTH));
const cut = content => text(content, MAX_CELL_LENGTH);

/** A string keeps its quotes if it is empty, has a space at an end, or has a backslash that looks like an escape. */
function string(json) {
    const quoted = shown(json);
    if (/^"[" ]| "$|\\\\[bfnrtu]/.test(quoted)) return cut(quoted);
    return cut(quoted.replace(/\\(["\\/])|"/g, (_, escaped = '') => escaped));
}

/**
 * `rows` are `{ name, label, href, version, readAt }`, and undefined while the list has not come. `pager` repeats the
 * links to other pages below the table. `place` names the page of keys.
 */
export function valuesCard(parameters, { rows, pager, place }) {
    const { keyspace } = parameters;
    const past = pastNotice(parameters);
    if (!rows?.length) return card('Values', past, empty('Choose a folder or a key, or type the name of a key above.'));
    return card(
        'Values',
        past,
        loaded(watchPreviews(keyspace, rows), ({ previews, error, isWaiting }) => {
            const { columns, further } = columnsOf(rows.map(({ name }) => previews.get(name)?.members ?? []));
            const sizes = sizeOfAll(previews);
            return [
                error && problem(error.message),
                h('div.sideways', { tabindex: 0, 'data-place': `table ${place}` }, table(rows, previews, columns)),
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
        const { rows = 0, hasOnlyNumbers = true, hasLiterals = false } = found.get(name) ?? {};
        found.set(name, {
            name,
            rows: rows + 1,
            hasOnlyNumbers: hasOnlyNumbers && (isNumber(json) || json === 'null'),
            hasLiterals: hasLiterals || !json.startsWith('"'),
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
                columns.map(column => h(`th.${kindOf(column)}`, { scope: 'col' }, string(JSON.stringify(column.name)))),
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
        return h(
            `td.${kindOf(column)}`,
            json === undefined ? preview.isCut && h('span.muted', '…') : member(json, column),
        );
    });
}

function member(json, { hasLiterals }) {
    // Where 1 and "1" can meet, the quotes tell why a filter finds only one of them.
    if (hasLiterals && /^"(-?\d+(\.\d+)?|true|false|null)"$/.test(json)) return cut(json);
    if (json.startsWith('"')) return string(json);
    return isNumber(json) ? cut(json) : h(json === 'null' ? 'code.muted' : 'code', cut(shown(json)));
}

function wholeValue(preview) {
    if (!preview) return h('span.muted', 'not loaded');
    if (preview.length === 0) return h('span.muted', 'empty');
    if (preview.text === null) return hexPreview(preview.bytes, preview.length);
    return h('code', cut(preview.isJson ? shown(compact(preview.text)) : inOneLine(preview.text)));
}
