// The keys below a prefix whose values pass a filter.
import { path, request } from '../base/api.js';
import { bytesIn, bytesOf, nameOf, toBase64 } from '../base/bytes.js';
import { h } from '../base/dom.js';
import { count } from '../base/format.js';
import { isJson } from '../base/json.js';
import { reloadAll, watch } from '../base/live.js';
import { link } from '../base/route.js';
import { button, card, empty, loaded, note, problem, text, to } from '../base/widgets.js';

const PAGE_KEYS = 50;
const MAX_NAME_LENGTH = 80;
const OPERATORS = { '=': 'eq', '==': 'eq', '!=': 'ne', '<': 'lt', '<=': 'lte', '>': 'gt', '>=': 'gte' };
const TEXT = String.raw`"(?:[^"\\]|\\.)*"`;
const PLACE = String.raw`(?:\[${TEXT}\]|\[\*\]|(?!\s\$)[^!<>="'~^*|&])+`;
const COMPARISON = new RegExp(String.raw`(${PLACE})([!<>=]=|[<>=])\s*(${TEXT}|[^\s"]+)(?:\s+and\s+|$)`, 'gy');
const HINT = 'A filter is like $.name = "ada" and $.total >= 100, or a condition as JSON. Text needs double quotes.';

/** The condition as JSON, or null. It stays text, because JavaScript would round large numbers. */
function conditionOf(filter) {
    if (filter.startsWith('{')) return isJson(filter) ? filter : null;
    const found = [...filter.matchAll(COMPARISON)];
    if (found.map(([whole]) => whole).join('') !== filter || !found.every(each => isJson(each[3]))) return null;
    const parts = found.map(
        ([, place, sign, value]) => `{"path":${JSON.stringify(place.trim())},"${OPERATORS[sign]}":${value}}`,
    );
    return `{"and":[${parts.join(',')}]}`;
}

async function readPage({ keyspace, prefix, asOf, cursor }, condition) {
    const rest = { prefix64: toBase64(bytesOf(prefix)), asOf, cursor, limit: PAGE_KEYS, keysOnly: true };
    const body = `{"where":${condition},${JSON.stringify(rest).slice(1)}`;
    const headers = { 'Content-Type': 'application/json' };
    return (await request('POST', path`/v1/query/${keyspace}`, { headers, body })).json();
}

/** Returns `{ list, rows, pager }`, as `tree` does. */
export function matches({ keyspace, prefix = '', where, key, asOf, cursor }) {
    const condition = conditionOf(where);
    if (!condition) return { list: card('Matches', problem(HINT)) };
    const here = { keyspace, prefix, where, asOf };
    const leaf = ({ name, href }) =>
        h('li', h('a', { href, 'aria-current': name === key && 'true' }, text(name, MAX_NAME_LENGTH)));
    // Without an index the nodes read every value. An open tab must not repeat that.
    const source = watch(link('matches', { ...here, cursor }), () => readPage({ ...here, cursor }, condition), {
        polls: false,
    });
    const rows = source.value?.items.map(row => {
        const name = nameOf(bytesIn(row, 'key'));
        const href = link('keys', { ...here, cursor, key: name });
        return { name, label: name, href, version: row.version, readAt: source.value.readTimestamp };
    });
    const pages = () => [
        cursor && to('keys', here, 'First page'),
        source.value?.cursor && to('keys', { ...here, cursor: source.value.cursor }, 'Next page'),
    ];
    const list = card(
        'Matches',
        loaded(source, page => [
            page.items.length === 0
                ? empty(page.cursor || cursor ? 'No matches on this page.' : 'No JSON value passes this filter.')
                : h('ul.tree', rows.map(leaf)),
            note(
                `This page read ${count(page.examined, 'value')} `,
                page.index ? ['by the index ', text(page.index), '.'] : 'without an index.',
                page.passedOver ? ` It passed over ${count(page.passedOver, 'value')} without JSON.` : '',
            ),
        ]),
        h('p.row', button('Refresh', reloadAll), pages()),
    );
    return { list, rows, pager: h('p.row', pages()) };
}
