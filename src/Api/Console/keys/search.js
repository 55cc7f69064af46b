// The form that opens a key, or searches by a prefix and a filter.
import { request } from '../base/api.js';
import { h } from '../base/dom.js';
import { reloadAll } from '../base/live.js';
import { go } from '../base/route.js';
import { field, form } from '../base/widgets.js';
import { momentOf } from './moment.js';
import { urlOf } from './store.js';

export function searchForm(isStrong, { keyspace, key, prefix = '', where, asOf }) {
    const showsKey = Boolean(key) && !where;
    const shown = showsKey ? key : prefix;

    /** Without a button that says so, a name is a key if that key exists, and else a prefix. */
    async function meansKey(typed, moment) {
        if (typed === shown) return showsKey;
        if (!typed) return false;
        const url = urlOf('kv', keyspace, typed, { asOf: momentOf(moment) });
        // After a failure the search by prefix says what is wrong.
        return (await request('HEAD', url, { accept: [404] }).catch(() => null))?.ok;
    }

    async function search({ typed, filter = '', moment = '', wants }) {
        const before = location.hash;
        const isKey = wants ? wants === 'key' : !filter.trim() && (await meansKey(typed, moment.trim()));
        if (location.hash !== before) return; // the user has gone elsewhere meanwhile
        const target = isKey
            ? { key: typed, prefix: typed.slice(0, typed.lastIndexOf('/') + 1) }
            : { prefix: typed, where: filter.trim() };
        go('keys', { keyspace, ...target, asOf: moment.trim() });
        if (location.hash === before) reloadAll();
    }

    /** A filter searches the table from which the key was opened, and the form shows that from its first letter on. */
    function showPrefix({ target }) {
        const { typed } = target.form.elements;
        if (showsKey && typed.value === key) typed.value = prefix;
    }

    const action = (element, label, wants) => h(element, { name: 'wants', value: wants }, label);
    if (!isStrong)
        return form(search, field('Key', { name: 'typed', value: shown }), action('button.primary', 'Open key', 'key'));
    return form(
        search,
        field('Key or prefix', { name: 'typed', value: shown }),
        field('Filter', { name: 'filter', value: where, placeholder: '$.total >= 100', oninput: showPrefix }),
        field('As of', { name: 'moment', value: asOf, placeholder: 'a version, or 2030-01-31 12:00' }),
        h('button.primary', 'Search'), // Enter presses the first button
        action('button', 'Open key', 'key'),
        action('button', 'Search by prefix', 'prefix'),
    );
}
