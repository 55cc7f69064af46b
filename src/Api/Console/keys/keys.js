// The page of keys: a search, the tree, and beside it the table of its values or the chosen key.
import { h } from '../base/dom.js';
import { go, link } from '../base/route.js';
import { empty, field, form, heading, loaded, tabs, text, to } from '../base/widgets.js';
import { entryCards } from './entry.js';
import { indexesCard } from './indexes.js';
import { matches } from './matches.js';
import { watchKeyspaces } from './store.js';
import { valuesCard } from './table.js';
import { tree } from './tree.js';

export const keysPage = parameters =>
    loaded(watchKeyspaces(), keyspaces => {
        const keyspace = parameters.keyspace ?? (keyspaces.find(each => each.name === 'default') ?? keyspaces[0])?.name;
        const description = keyspaces.find(each => each.name === keyspace);
        return [
            heading(
                'Keys',
                tabs(
                    'Keyspaces',
                    keyspaces.map(({ name }) => ({
                        label: text(name),
                        href: link('keys', { keyspace: name }),
                        isCurrent: name === keyspace,
                    })),
                ),
            ),
            description
                ? browser(description, { ...parameters, keyspace })
                : empty('This keyspace does not exist, or your API key cannot see it.'),
        ];
    });

function browser(description, parameters) {
    const { keyspace, prefix, where, asOf, start, cursor, key } = parameters;
    const { list, rows, pager } = where ? matches(parameters) : tree(description, parameters);
    const isStrong = description.family === 'strong';
    const back = to('keys', { keyspace, prefix, where, asOf, start, cursor }, 'Back to the table');
    return [
        searchForm(isStrong, parameters),
        h(
            'div.browser',
            list,
            key
                ? h('div.stack.chosen', isStrong && h('p', back), entryCards(description, parameters))
                : valuesCard(keyspace, rows, pager),
        ),
        isStrong && indexesCard(keyspace),
    ];
}

function searchForm(isStrong, { keyspace, key, prefix, where, asOf }) {
    function search({ typed, filter, moment, wants }) {
        const target =
            wants === 'prefix'
                ? { prefix: typed, where: filter.trim() }
                : { key: typed, prefix: typed.slice(0, typed.lastIndexOf('/') + 1) };
        // accepts times as the console shows them
        go('keys', { keyspace, ...target, asOf: moment?.trim().replace(/ UTC$/, 'Z') });
    }
    // Enter would press the first button, which opens a key.
    function onkeydown(event) {
        if (event.key !== 'Enter') return;
        event.preventDefault();
        event.target.form.requestSubmit(event.target.form.elements.wants);
    }
    return form(
        search,
        field(isStrong ? 'Key or prefix' : 'Key', { name: 'typed', value: where ? prefix : (key ?? prefix) }),
        isStrong && field('Filter', { name: 'filter', value: where, placeholder: '$.total >= 100', onkeydown }),
        isStrong &&
            field('As of', { name: 'moment', value: asOf, placeholder: 'a version, or 2030-01-31 12:00:00 UTC' }),
        h('button.primary', 'Open key'),
        isStrong && h('button', { name: 'wants', value: 'prefix' }, 'Search by prefix'),
    );
}
