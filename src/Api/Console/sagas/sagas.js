// The page of sagas and orders, stuck ones first.
import { h } from '../base/dom.js';
import { go, link } from '../base/route.js';
import { card, field, form, heading, loaded, note, problem, tabs, to } from '../base/widgets.js';
import { ORDER_DEFINITION, sagaTable, watchSagas } from './list.js';
import { sagaPage } from './saga.js';

/** The page shows the first three together, unless its address names one. */
const GROUPS = [
    { name: 'stuck', label: 'Stuck', title: 'Stuck: waiting for a person', status: 'stuck', none: 'is stuck' },
    { name: 'live', label: 'Under way', status: 'pending,running,waiting,compensating', none: 'is under way' },
    { name: 'ended', label: 'Ended', status: 'completed,compensated,closedManually', none: 'has ended lately' },
    { name: 'completed', label: 'Completed', status: 'completed', none: 'has completed lately' },
    { name: 'undone', label: 'Undone', status: 'compensated', none: 'was undone lately' },
    { name: 'closed', label: 'Closed by hand', status: 'closedManually', none: 'was closed by hand lately' },
];

export function sagasPage({ id, from, group, definition, cursor, region }) {
    if (id) return sagaPage(id, from);
    const shown = group ? GROUPS.filter(({ name }) => name === group) : GROUPS.slice(0, 3);
    return [
        heading(
            'Sagas and orders',
            tabs('Kinds', [
                { label: 'All', href: link('sagas', { group }), isCurrent: !definition },
                {
                    label: 'Orders',
                    href: link('sagas', { group, definition: ORDER_DEFINITION }),
                    isCurrent: definition === ORDER_DEFINITION,
                },
            ]),
            form(
                ({ wanted }) => go('sagas', { id: wanted.trim() }),
                field('Id of a saga or order', { name: 'wanted', required: true }),
                h('button', 'Open'),
            ),
        ),
        tabs(
            'Status',
            [{ label: 'Any status' }, ...GROUPS].map(({ name, label }) => ({
                label,
                href: link('sagas', { group: name, definition }),
                isCurrent: name === group,
            })),
        ),
        h(
            'div.stack.saga-lists',
            shown.map(each => groupCard(each, { definition, region }, cursor?.split(',') ?? [])),
        ),
    ];
}

/** A cursor only leads forward. So the address has the `cursors` of all pages up to this one, for the way back. */
function groupCard({ name, label, title = label, status, none }, { definition, region }, cursors) {
    const source = watchSagas({ status, definition, cursor: cursors.at(-1), region });
    const pageLink = (text, trail) =>
        to('sagas', { group: name, definition, cursor: trail.join(','), region: region ?? source.value?.region }, text);
    return card(
        title,
        loaded(source, page => {
            const hasPages = Boolean(page.cursor) || cursors.length > 0;
            return [
                page.region &&
                    problem(
                        `Only the sagas of region ${page.region}` +
                            (region ? '.' : ', because another region does not respond.'),
                    ),
                sagaTable(page.items, hasPages ? 'None on this page.' : `No saga ${none}.`),
                hasPages &&
                    page.isUnordered &&
                    note('During an upgrade, or while the index is rebuilt, any other page can have newer sagas.'),
            ];
        }),
        h(
            'p.row',
            cursors.length > 1 && pageLink('First page', []),
            cursors.length > 0 && pageLink('Previous page', cursors.slice(0, -1)),
            source.value?.cursor && pageLink('Next page', [...cursors, source.value.cursor]),
        ),
    );
}
