// The page with the living leases. It names each by its digest, because an id gives the right to use the lease.
import { path, request } from '../base/api.js';
import { bytesIn, nameOf } from '../base/bytes.js';
import { ask } from '../base/dialog.js';
import { h } from '../base/dom.js';
import { count, duration, listed, secondsOf } from '../base/format.js';
import { watch } from '../base/live.js';
import { withQuery } from '../base/route.js';
import { may } from '../base/session.js';
import { button, card, fullText, heading, loaded, note, problem, table, text, to } from '../base/widgets.js';
import { watchLease } from './store.js';

const PAGE_LEASES = 25;
const MAX_KEYS_IN_LIST = 3;

export const leasesPage = ({ digest, cursor }) => [heading('Leases'), digest ? leaseCard(digest) : listCard(cursor)];

const leaseCard = digest =>
    card(
        'Lease',
        loaded(watchLease(digest), lease => leaseTable(lease ? [lease] : [], Infinity, 'This lease has ended.')),
        h('p', to('leases', {}, 'See all leases')),
    );

const listCard = cursor =>
    card(
        'Living leases',
        loaded(watch(withQuery('/v1/admin/leases', { cursor, limit: PAGE_LEASES })), page => [
            page.unavailable.length > 0 &&
                problem(`The leases in ${listed(page.unavailable)} are missing, because their range does not respond.`),
            leaseTable(page.leases, MAX_KEYS_IN_LIST, 'No leases found.'),
            page.sweeping.length > 0 &&
                note(`The database still looks for keys that have lost their leases, in ${listed(page.sweeping)}.`),
            h(
                'p.row',
                cursor && to('leases', {}, 'First page'),
                page.cursor && to('leases', { cursor: page.cursor }, 'Next page'),
            ),
        ]),
    );

const leaseTable = (leases, maxKeys, whenEmpty) =>
    table(
        leases,
        [
            { title: 'Digest', kind: 'wide', cell: ({ digest }) => to('leases', { digest }, h('code', text(digest))) },
            { title: 'Keys', kind: 'wide', cell: lease => keysOf(lease, maxKeys) },
            { title: 'TTL', kind: 'number', cell: lease => duration(secondsOf(lease.ttl)) },
            { title: 'Remaining', kind: 'number', cell: lease => duration(secondsOf(lease.remaining)) },
            may('operator') && {
                title: 'Action',
                kind: 'buttons',
                cell: lease => button('End', () => end(lease), `End ${lease.digest}`),
            },
        ],
        whenEmpty,
    );

const keysOf = ({ digest, keys, keysUncertain }, maxKeys) =>
    h(
        'div',
        keys.length === 0 && h('span.muted', 'none'),
        keys.slice(0, maxKeys).map(row => {
            const key = nameOf(bytesIn(row, 'key'));
            return h('div', text(row.keyspace), ': ', to('keys', { keyspace: row.keyspace, key }, text(key)));
        }),
        keys.length > maxKeys && to('leases', { digest }, `All ${count(keys.length, 'key')}`),
        keysUncertain && note('These keys may be wrong: ', fullText(keysUncertain)),
    );

const end = lease =>
    ask({
        title: 'End this lease?',
        explanation:
            'This deletes its keys and frees its locks at once. Its holder learns that only with its next renewal, ' +
            'so stop the holder first.',
        fields: keysOf(lease, MAX_KEYS_IN_LIST),
        verb: 'End lease',
        isDangerous: true,
        run: () => request('DELETE', path`/v1/admin/leases/${lease.digest}`),
        done: 'The lease has ended.',
    });
