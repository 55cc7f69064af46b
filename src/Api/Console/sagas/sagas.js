// The page of sagas and orders, stuck ones first.
import { h } from '../base/dom.js';
import { go, link } from '../base/route.js';
import { card, field, form, heading, loaded, note, problem, tabs, to } from '../base/widgets.js';
import { ORDER_DEFINITION, sagaTable, watchSagas } from './list.js';
import { sagaPage } from './saga.js';

const GROUPS = [
    { name: 'stuck', title: 'Stuck: waiting for a person', status: 'stuck', whenEmpty: 'No saga is stuck.' },
    {
        name: 'live',
        title: 'Under way',
        status: 'pending,running,waiting,compensating',
        whenEmpty: 'No saga is under way.',
    },
    {
        name: 'ended',
        title: 'Ended',
        status: 'completed,compensated,closedManually',
        whenEmpty: 'No saga has ended lately.',
    },
];

export function sagasPage({ id, from, group, definition, cursor, region }) {
    if (id) return sagaPage(id, from);
    return [
        heading(
            'Sagas and orders',
            tabs('Kinds', [
                { label: 'All', href: link('sagas'), isCurrent: !definition && !group },
                {
                    label: 'Orders',
                    href: link('sagas', { definition: ORDER_DEFINITION }),
                    isCurrent: definition === ORDER_DEFINITION,
                },
            ]),
            form(
                ({ wanted }) => go('sagas', { id: wanted.trim() }),
                field('Id of a saga or order', { name: 'wanted', required: true }),
                h('button', 'Open'),
            ),
        ),
        h(
            'div.stack.saga-lists',
            GROUPS.filter(({ name }) => !group || name === group).map(each =>
                groupCard(each, { definition, cursor, region }),
            ),
        ),
    ];
}

const groupCard = ({ name, title, status, whenEmpty }, { definition, cursor, region }) =>
    card(
        title,
        loaded(watchSagas({ status, definition, cursor, region }), page => [
            page.region &&
                problem(
                    `Only the sagas of region ${page.region}` +
                        (region ? '.' : ', because another region does not answer.'),
                ),
            sagaTable(page.items, page.cursor || cursor ? 'None on this page.' : whenEmpty),
            page.cursor &&
                note(
                    'Other pages can have newer sagas. ',
                    to('sagas', { group: name, definition, cursor: page.cursor, region: page.region }, 'Next page'),
                ),
        ]),
    );
