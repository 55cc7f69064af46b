// The page of keys: a search, the tree, and beside it the table of its values or the chosen key.
import { h } from '../base/dom.js';
import { link } from '../base/route.js';
import { empty, heading, loaded, problem, tabs, text, to } from '../base/widgets.js';
import { entryCards } from './entry.js';
import { indexesCard } from './indexes.js';
import { matches } from './matches.js';
import { MOMENT_ADVICE, momentOf } from './moment.js';
import { searchForm } from './search.js';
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

function browser(description, typed) {
    const isStrong = description.family === 'strong';
    const form = searchForm(isStrong, typed);
    const parameters = { ...typed, asOf: typed.asOf && momentOf(typed.asOf) };
    if (parameters.asOf === null) return [form, problem(MOMENT_ADVICE)];
    const { keyspace, prefix, where, asOf, start, cursor, key } = parameters;
    const page = where ? matches(parameters) : tree(description, parameters);
    const back = to('keys', { keyspace, prefix, where, asOf, start, cursor }, 'Back to the table');
    return [
        form,
        h(
            'div.browser',
            page.list,
            key
                ? h('div.stack.chosen', isStrong && h('p', back), entryCards(description, parameters))
                : valuesCard(parameters, page),
        ),
        isStrong && indexesCard(keyspace),
    ];
}
