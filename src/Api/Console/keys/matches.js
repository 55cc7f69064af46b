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

export function matchesCard({ keyspace, prefix = '', where, key, asOf, cursor }) {
    const condition = conditionOf(where);
    if (!condition) return card('Matches', problem(HINT));
    const here = { keyspace, prefix, where, asOf };
    const leaf = name =>
        h(
            'a',
            { href: link('keys', { ...here, cursor, key: name }), 'aria-current': name === key && 'true' },
            text(name, MAX_NAME_LENGTH),
        );
    // Without an index the nodes read every value. An open tab must not repeat that.
    const source = watch(link('matches', { ...here, cursor }), () => readPage({ ...here, cursor }, condition), {
        polls: false,
    });
    return card(
        'Matches',
        loaded(source, page => [
            page.items.length === 0
                ? empty(page.cursor || cursor ? 'No matches on this page.' : 'No JSON value passes this filter.')
                : h(
                      'ul.tree',
                      page.items.map(row => h('li', leaf(nameOf(bytesIn(row, 'key'))))),
                  ),
            note(
                `This page read ${count(page.examined, 'value')} `,
                page.index ? ['by the index ', text(page.index), '.'] : 'without an index.',
                page.passedOver ? ` It passed over ${count(page.passedOver, 'value')} without JSON.` : '',
            ),
        ]),
        h(
            'p.row',
            button('Refresh', reloadAll),
            cursor && to('keys', here, 'First page'),
            source.value?.cursor && to('keys', { ...here, cursor: source.value.cursor }, 'Next page'),
        ),
    );
}
