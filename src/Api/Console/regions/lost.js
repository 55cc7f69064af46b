// The writes that forced failovers have lost: the conflicts of a strong keyspace.
import { get } from '../base/api.js';
import { bytesIn, nameOf } from '../base/bytes.js';
import { h } from '../base/dom.js';
import { exactTime, listed } from '../base/format.js';
import { watch } from '../base/live.js';
import { go, withQuery } from '../base/route.js';
import { badge, choice, form, loaded, problem, table, text, to } from '../base/widgets.js';
import { watchKeyspaces } from '../keys/store.js';
import { valuePreview } from '../keys/value.js';

const PAGE_WRITES = 20;
/** The list comes with its values. */
const PAUSE_MILLISECONDS = 25_000;

export const lostCard = ({ lost, cursor }) =>
    h(
        'section.card',
        { 'aria-label': 'Lost writes', tabindex: lost && -1, 'data-focus': Boolean(lost) },
        h('h2', 'Writes that forced failovers have lost'),
        loaded(watchKeyspaces(), keyspaces =>
            form(
                values => go('regions', values),
                choice(
                    'Keyspace',
                    { name: 'lost', value: lost },
                    keyspaces.filter(keyspace => keyspace.family === 'strong').map(keyspace => keyspace.name),
                ),
                h('button', 'List'),
            ),
        ),
        lost && list(lost, cursor),
    );

function list(keyspace, cursor) {
    const url = withQuery('/v1/conflicts', { keyspace, cursor, limit: PAGE_WRITES });
    return loaded(
        watch(url, () => get(url, ['json']), { pause: PAUSE_MILLISECONDS }),
        page => [
            page.missing.length > 0 &&
                problem(`The list may be incomplete. It lacks what only ${listed(page.missing)} can tell.`),
            table(
                page.conflicts,
                [
                    { title: 'Key', cell: write => keyLink(keyspace, nameOf(bytesIn(write, 'key'))) },
                    {
                        title: 'Lost value',
                        kind: 'wide',
                        cell: ({ losers: [loser] }) => [
                            valuePreview(loser),
                            loser.undecided && [' ', badge('warn', 'its transaction was undecided')],
                        ],
                    },
                    { title: 'Written', cell: write => exactTime(write.at) },
                ],
                'No lost write is known in this keyspace.',
            ),
            h(
                'p.row',
                cursor && to('regions', { lost: keyspace }, 'First page'),
                page.cursor && to('regions', { lost: keyspace, cursor: page.cursor }, 'Next page'),
            ),
        ],
    );
}

const keyLink = (keyspace, key) => to('keys', { keyspace, key }, text(key));
