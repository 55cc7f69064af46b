// One key: where it lives, and its value or its siblings.
import { utf8 } from '../base/bytes.js';
import { h } from '../base/dom.js';
import { size, time, timeOfVersion } from '../base/format.js';
import { may, seesCluster } from '../base/session.js';
import { badge, button, empty, facts, fullText, loaded, note, text, to } from '../base/widgets.js';
import { download, edit, erase, keep } from './actions.js';
import { historyCard } from './history.js';
import { pastNotice } from './moment.js';
import { coordinatorOf, MAX_SHOWN_BYTES, watchDataType, watchEntry, watchLease, watchLocation } from './store.js';
import { valueView } from './value.js';

export function entryCards({ family, conflict }, parameters) {
    const { keyspace, key, asOf, at } = parameters;
    const isStrong = family === 'strong';
    const isDataType = conflict?.startsWith('crdt:');
    const source = isDataType
        ? watchDataType(keyspace, key)
        : watchEntry(keyspace, key, { asOf: at ?? asOf, isStrong });
    const hasAnswered = source.value !== undefined || source.error !== undefined;
    return [
        h(
            'section.card',
            { 'aria-label': 'Value', tabindex: -1, 'data-focus': true },
            h('h2.key', fullText(key)),
            // After the read, because that wakes an idle range and so gives it a leader.
            seesCluster() && hasAnswered && whereabouts(keyspace, key),
            pastNotice(parameters),
            loaded(source, entry => (isDataType ? dataType(entry) : content(entry, keyspace, key, at ?? asOf))),
            !isStrong &&
                source.value?.values?.length > 0 &&
                note('An eventual keyspace keeps no old versions, and does not record who wrote a value.'),
        ),
        isStrong && hasAnswered && historyCard(parameters, source.value?.values[0]),
    ];
}

function whereabouts(keyspace, key) {
    const { value, error } = watchLocation(keyspace, key);
    return h(
        'p.muted',
        value
            ? [
                  'In ',
                  to('ranges', { id: value.range }, `range ${value.range}`),
                  value.leader && [', led by ', h('strong', value.leader)],
                  '. ',
                  to('ring', { keyspace, key }, 'Show on the ring'),
              ]
            : fullText(error?.message ?? 'Locating…'),
    );
}

function dataType(entry) {
    if (!entry) return empty('This key does not exist.');
    const bytes = utf8(entry.value);
    return [
        valueView({ bytes, length: bytes.length, contentType: 'application/json' }),
        note(`Data type ${entry.type}. Change it with POST /v1/crdt.`),
    ];
}

function content({ values, condition }, keyspace, key, asOf) {
    const writes = may('writer') && !asOf;
    const editButton = (label, value) =>
        writes && value.length <= MAX_SHOWN_BYTES && button(label, () => edit(keyspace, key, condition, value));
    if (values.length === 0) {
        return [
            empty(asOf ? 'This key did not exist then.' : 'This key does not exist.'),
            writes &&
                h(
                    'div.row',
                    button('Create', () => edit(keyspace, key, condition)),
                ),
        ];
    }
    if (values.length === 1) {
        const [value] = values;
        return [
            valueView(value),
            details(value),
            writes && value.leaseDigest && note('Only the holder of its lease can edit this key and keep it there.'),
            h(
                'div.row',
                !value.leaseDigest && editButton('Edit', value),
                button('Download', () => download(keyspace, key, asOf)),
                writes && button('Delete', () => erase(keyspace, key, condition)),
            ),
        ];
    }
    return [
        h(
            'p.row',
            badge('warn', `${values.length} siblings`),
            'These writes did not see each other. All stay until a write replaces them.',
        ),
        h(
            'div.siblings',
            values.map(value =>
                h(
                    'article.stack',
                    valueView(value),
                    details(value, seesCluster() && coordinatorOf(keyspace, key, value)),
                    writes &&
                        h(
                            'div.row',
                            button('Keep this one', () => keep(keyspace, key, condition, value)),
                            editButton('Edit and keep', value),
                        ),
                ),
            ),
        ),
    ];
}

const details = (value, coordinator) =>
    facts({
        Written: timeOfVersion(value.version),
        'Taken by': coordinator,
        Version: h('code', value.version),
        'Media type': text(value.contentType),
        Size: size(value.length),
        Expires: value.leaseDigest ? 'with its lease' : value.expiresAt && time(value.expiresAt),
        Lease: value.leaseDigest && leaseLink(value.leaseDigest),
        'Lease ends': value.leaseDigest && seesCluster() && endOfLease(value.leaseDigest),
    });

const leaseLink = digest => (seesCluster() ? to('leases', { digest }, h('code', digest)) : h('code', digest));

function endOfLease(digest) {
    const { value, error } = watchLease(digest);
    if (error) return 'unknown';
    return value === null ? 'It has ended.' : value && [time(value.expiresAt), ', unless it is renewed'];
}
