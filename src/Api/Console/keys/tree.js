// The keys below a prefix, with "/" between folders.
import { bytesOf, nameOf } from '../base/bytes.js';
import { h } from '../base/dom.js';
import { watch } from '../base/live.js';
import { link } from '../base/route.js';
import { covers, scopesIn } from '../base/session.js';
import { card, empty, loaded, note, refresh, text, to } from '../base/widgets.js';
import { listLevel, SEPARATOR } from './level.js';

const MAX_CRUMBS = 8;
const MAX_NAME_LENGTH = 80;

/** Returns `{ list, rows, pager, place }`: the card, and what `valuesCard` needs of the keys on its page. */
export function tree(description, { keyspace, prefix = '', key, asOf, start, cursor }) {
    if (description.family === 'eventual')
        return { list: card('Browse', empty('An eventual keyspace cannot list its keys. Open a key by its name.')) };
    const bytes = bytesOf(prefix);
    const here = { keyspace, prefix, asOf };
    const folder = (path, from) =>
        to('keys', { ...here, prefix: nameOf(path) }, text(nameOf(path.subarray(from)), MAX_NAME_LENGTH));
    if (!covers(keyspace, bytes)) {
        const scopes = scopesIn(keyspace).map(scope => h('li.folder', folder(scope, 0)));
        return { list: card('Browse', note('Your API key can use these prefixes.'), h('ul.tree', scopes)) };
    }

    const folderEnds = [0, ...[...bytes.keys()].filter(index => bytes[index] === SEPARATOR).map(index => index + 1)];
    const depth = folderEnds.at(-1);
    const crumbs = folderEnds
        .slice(1)
        .map((end, index) => [end, folderEnds[index]])
        .slice(-MAX_CRUMBS);
    const rowOf = ({ bytes: path, version, readAt }) => ({
        name: nameOf(path),
        label: nameOf(path.subarray(depth)) || nameOf(path),
        href: link('keys', { ...here, start, cursor, key: nameOf(path) }),
        version,
        readAt,
    });
    const leaf = ({ name, label, href }) =>
        h('a', { href, 'aria-current': name === key && 'true' }, text(label, MAX_NAME_LENGTH));
    const isHashed = description.partitioning === 'hash';
    // To find a prefix among hashed keys, the nodes may read them all. An open tab must not repeat that.
    const isSnapshot = isHashed && prefix !== '';
    const place = link('level', { ...here, start, cursor });
    const level = watch(place, () => listLevel(description, bytes, { asOf, start, cursor }), { isSnapshot });
    const pages = () => [
        (start || cursor) && to('keys', here, 'First page'),
        level.value?.next && to('keys', { ...here, ...level.value.next }, 'Next page'),
    ];
    const list = card(
        'Browse',
        h(
            'nav.crumbs',
            { 'aria-label': 'Prefix' },
            to('keys', { keyspace, asOf }, text(keyspace)),
            crumbs.map(([end, from]) => folder(bytes.subarray(0, end), from)),
            depth < bytes.length && h('span', text(nameOf(bytes.subarray(depth)), MAX_NAME_LENGTH), '…'),
        ),
        loaded(level, ({ children, next }) => [
            children.length === 0
                ? empty(
                      next || start || cursor
                          ? 'No keys on this page.'
                          : prefix
                            ? 'No key begins with this prefix.'
                            : 'No keys yet.',
                  )
                : h(
                      'ul.tree',
                      { 'data-place': place },
                      children.map(child =>
                          child.isFolder ? h('li.folder', folder(child.bytes, depth)) : h('li', leaf(rowOf(child))),
                      ),
                  ),
            isHashed &&
                (next || cursor) &&
                note(
                    'This keyspace keeps its keys in the order of their hashes. ' +
                        'Other pages can have more keys and folders.',
                ),
            h('p.row', isSnapshot && refresh(level), pages()),
        ]),
    );
    return {
        list,
        rows: level.value?.children.filter(child => !child.isFolder).map(rowOf),
        pager: h('p.row', pages()),
        place,
    };
}
