// The parts of which all pages are made.
import { h } from './dom.js';
import { shorten, timeOfDay } from './format.js';
import { reloadAll } from './live.js';
import { link } from './route.js';

const MAX_TEXT_LENGTH = 160;

/** Users' text. It is isolated, so that right-to-left text does not reorder its neighbours. */
export const text = (value, length = MAX_TEXT_LENGTH) => h('bdi', shorten(value ?? '', length));
export const fullText = value => text(value, Infinity);
export const to = (page, parameters, ...content) => h('a', { href: link(page, parameters) }, content);
export const button = (label, onclick, name) => h('button', { type: 'button', onclick, 'aria-label': name }, label);
export const empty = (...message) => h('p.empty', message);
export const note = (...message) => h('p.note', message);
export const problem = message => h('p.problem', { role: 'alert' }, fullText(message));
export const code = content => h('pre', { tabindex: 0 }, content);

/** The tones are good, warn, bad and plain. Each has a shape beside its colour. */
export const badge = (tone, label) => h(`span.badge.${tone}`, label);

export const heading = (title, ...beside) => h('div.heading', h('h1', title), beside);
export const card = (title, ...content) => h('section.card', { 'aria-label': title }, h('h2', title), content);
export const facts = pairs =>
    h(
        'dl.facts',
        Object.entries(pairs).map(([name, value]) => (value ? h('div', h('dt', name), h('dd', value)) : null)),
    );
export const tabs = (name, entries) =>
    h(
        'nav.tabs',
        { 'aria-label': name },
        entries.map(({ label, href, isCurrent }) => h('a', { href, 'aria-current': isCurrent && 'true' }, label)),
    );

/** Shows the value of a watched source, or why there is none. */
export const loaded = ({ value, error }, view) =>
    h('div.stack', error ? problem(error.message) : value === undefined ? empty('Loading…') : view(value));

/** For a source that is a snapshot: its age, and the button that reads it again. */
export const refresh = ({ at }) => [button('Refresh', reloadAll), at && h('span.note', `Snapshot of ${timeOfDay(at)}`)];

/** A column is `{ title, cell(row), kind?, metric? }`. Its kind is plain, number, wide or buttons. */
export function table(rows, allColumns, whenEmpty) {
    if (rows.length === 0) return empty(whenEmpty);
    const columns = allColumns.filter(Boolean).map(column => ({ kind: 'plain', ...column }));
    return h(
        'table',
        h(
            'thead',
            h(
                'tr',
                columns.map(({ title, kind, metric }) => h(`th.${kind}`, { scope: 'col', title: metric }, title)),
            ),
        ),
        h(
            'tbody',
            rows.map(row =>
                h(
                    'tr',
                    columns.map(({ title, kind, cell }) => h(`td.${kind}`, { 'data-title': title }, cell(row))),
                ),
            ),
        ),
    );
}

const labelled = (label, control) => h('label', h('span', label), control);

export const field = (label, attributes) =>
    labelled(label, h('input', { autocomplete: 'off', spellcheck: 'false', autocapitalize: 'off', ...attributes }));
export const area = (label, attributes, value) =>
    labelled(label, h('textarea', { rows: 8, spellcheck: 'false', ...attributes }, value));

/** `none` is the label of a first option with an empty value. */
export const choice = (label, { value, none, ...attributes }, options) =>
    labelled(
        label,
        h(
            'select',
            attributes,
            none && h('option', { value: '' }, none),
            options.map(option => h('option', { selected: option === value }, option)),
        ),
    );

/** `submit` gets the fields by name, with the button that was pressed. */
export const form = (submit, ...content) =>
    h(
        'form',
        {
            onsubmit(event) {
                event.preventDefault();
                submit(Object.fromEntries(new FormData(event.target, event.submitter)));
            },
        },
        content,
    );
