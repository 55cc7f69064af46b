// The keys below a prefix whose values pass a filter.
import { path, request } from '../base/api.js';
import { bytesIn, bytesOf, nameOf, toBase64 } from '../base/bytes.js';
import { h } from '../base/dom.js';
import { count } from '../base/format.js';
import { isJson } from '../base/json.js';
import { watch } from '../base/live.js';
import { link } from '../base/route.js';
import { card, empty, loaded, note, refresh, text, to } from '../base/widgets.js';

const PAGE_KEYS = 50;
const MAX_NAME_LENGTH = 80;

/** Nodes of 0.7.0 know no member `filter`, and say so only in these words. */
const isOfOldNode = error => error.message.startsWith('The JSON body is wrong at $.filter');

async function readPage({ keyspace, prefix, where, asOf, cursor }) {
    const rest = { prefix64: toBase64(bytesOf(prefix)), asOf, cursor, limit: PAGE_KEYS, keysOnly: true };
    // Every node takes a condition in JSON. It stays text, because JavaScript would round large numbers.
    const condition = where.startsWith('{') && isJson(where) ? `"where":${where}` : `"filter":${JSON.stringify(where)}`;
    const body = `{${condition},${JSON.stringify(rest).slice(1)}`;
    const headers = { 'Content-Type': 'application/json' };
    try {
        return await (await request('POST', path`/v1/query/${keyspace}`, { headers, body })).json();
    } catch (error) {
        if (!isOfOldNode(error)) throw error;
        throw new Error(
            'A node of 0.7.0 got this search, and it takes a filter only as JSON, such as ' +
                '{"path":"$.total","gte":100}. Write it like that, or wait for the end of the upgrade.',
            { cause: error },
        );
    }
}

/** Returns `{ list, rows, pager, place }`, as `tree` does. */
export function matches({ keyspace, prefix = '', where, key, asOf, cursor }) {
    const here = { keyspace, prefix, where, asOf };
    const leaf = ({ name, href }) =>
        h('li', h('a', { href, 'aria-current': name === key && 'true' }, text(name, MAX_NAME_LENGTH)));
    // Without an index the nodes read every value. An open tab must not repeat that.
    const place = link('matches', { ...here, cursor });
    const source = watch(place, () => readPage({ ...here, cursor }), { isSnapshot: true });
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
                : h('ul.tree', { 'data-place': place }, rows.map(leaf)),
            note(
                `This page read ${count(page.examined, 'value')} `,
                page.index ? ['by the index ', text(page.index), '.'] : 'without an index.',
                page.passedOver ? ` It passed over ${count(page.passedOver, 'value')} without JSON.` : '',
            ),
        ]),
        h('p.row', refresh(source), pages()),
    );
    return { list, rows, pager: h('p.row', pages()), place };
}
