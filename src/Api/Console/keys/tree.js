// The keys below a prefix, with "/" between folders.
import { bytesOf, nameOf } from '../base/bytes.js';
import { h } from '../base/dom.js';
import { reloadAll, watch } from '../base/live.js';
import { link } from '../base/route.js';
import { covers, scopesIn } from '../base/session.js';
import { button, card, empty, loaded, note, text, to } from '../base/widgets.js';
import { listLevel, SEPARATOR } from './level.js';

const MAX_CRUMBS = 8;
const MAX_NAME_LENGTH = 80;

export function treeCard(description, { keyspace, prefix = '', key, asOf, start, cursor }) {
    if (description.family === 'eventual')
        return card('Browse', empty('An eventual keyspace cannot list its keys. Open a key by its name.'));
    const bytes = bytesOf(prefix);
    const here = { keyspace, prefix, asOf };
    const folder = (path, from) =>
        to('keys', { ...here, prefix: nameOf(path) }, text(nameOf(path.subarray(from)), MAX_NAME_LENGTH));
    if (!covers(keyspace, bytes)) {
        return card(
            'Browse',
            note('Your API key can use these prefixes.'),
            h(
                'ul.tree',
                scopesIn(keyspace).map(scope => h('li.folder', folder(scope, 0))),
            ),
        );
    }

    const folderEnds = [0, ...[...bytes.keys()].filter(index => bytes[index] === SEPARATOR).map(index => index + 1)];
    const depth = folderEnds.at(-1);
    const crumbs = folderEnds
        .slice(1)
        .map((end, index) => [end, folderEnds[index]])
        .slice(-MAX_CRUMBS);
    const leaf = path =>
        h(
            'a',
            {
                href: link('keys', { ...here, start, cursor, key: nameOf(path) }),
                'aria-current': nameOf(path) === key && 'true',
            },
            text(nameOf(path.subarray(depth)) || nameOf(path), MAX_NAME_LENGTH),
        );
    const isHashed = description.partitioning === 'hash';
    // To find a prefix among hashed keys, the nodes may read them all. An open tab must not repeat that.
    const polls = !(isHashed && prefix);
    const level = watch(
        link('level', { ...here, start, cursor }),
        () => listLevel(description, bytes, { asOf, start, cursor }),
        { polls },
    );
    return card(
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
                      children.map(child =>
                          child.isFolder ? h('li.folder', folder(child.bytes, depth)) : h('li', leaf(child.bytes)),
                      ),
                  ),
            isHashed &&
                (next || cursor) &&
                note(
                    'This keyspace keeps its keys in the order of their hashes. ' +
                        'Other pages can have more keys and folders.',
                ),
            h(
                'p.row',
                !polls && button('Refresh', reloadAll),
                (start || cursor) && to('keys', here, 'First page'),
                next && to('keys', { ...here, ...next }, 'Next page'),
            ),
        ]),
    );
}
