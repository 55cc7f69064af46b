// What a person can do to a key. Every write carries the condition of the entry that was on the screen when its dialog
// opened.
import { request } from '../base/api.js';
import { hexOf, utf8 } from '../base/bytes.js';
import { announce, ask } from '../base/dialog.js';
import { h } from '../base/dom.js';
import { isJson } from '../base/json.js';
import { area, field, text } from '../base/widgets.js';
import { put, remove, urlOf } from './store.js';
import { isJsonType, textOf, valueView } from './value.js';

const DOWNLOAD_SECONDS = 60;

const promiseOf = condition =>
    condition['If-Match'] || condition['If-None-Match']
        ? 'This fails if somebody has changed the key since you saw it.'
        : 'This replaces only the values that you saw.';

function explainMismatch(error) {
    if (error.code === 'version_mismatch')
        error.message = 'Somebody has changed the key since you saw it. Go back to see the new value.';
    throw error;
}

function parseHex(typed) {
    const digits = typed.replace(/\s/g, '');
    if (digits.length % 2 || /[^0-9a-f]/i.test(digits)) throw new Error('The value must be pairs of hex digits.');
    return Uint8Array.from(digits.match(/../g) ?? [], pair => parseInt(pair, 16));
}

/**
 * A text area turns every line break into LF. So it gets text with only LF or only CR LF, and everything else as hex.
 */
function editorFor(bytes) {
    const content = textOf(bytes);
    const lineBreak = content?.includes('\r') ? '\r\n' : '\n';
    const restore = typed => typed.replace(/\r\n|\r|\n/g, lineBreak);
    return content !== null && restore(content) === content
        ? { label: 'Value', content, parse: typed => utf8(restore(typed)) }
        : { label: 'Value as hex', content: Array.from(bytes, hexOf).join(' '), parse: parseHex };
}

export function edit(keyspace, key, condition, value = { bytes: utf8(''), contentType: 'text/plain' }) {
    const { label, content, parse } = editorFor(value.bytes);
    ask({
        title: ['Write ', text(key)],
        explanation: [promiseOf(condition), value.expiresAt && ' The key keeps its expiry.'],
        fields: [
            area(label, { name: 'typed' }, content),
            field('Media type', { name: 'contentType', value: value.contentType, required: true }),
        ],
        verb: 'Save',
        async run({ typed, contentType }) {
            const bytes = parse(typed);
            if (isJsonType(contentType) && !isJson(new TextDecoder().decode(bytes)))
                throw new Error('The value is not valid JSON. Correct it, or change the media type.');
            await put(keyspace, key, { ...value, bytes, contentType }, condition).catch(explainMismatch);
        },
        done: 'Saved.',
    });
}

export const keep = (keyspace, key, condition, value) =>
    ask({
        title: ['Keep this value of ', text(key), '?'],
        explanation: promiseOf(condition),
        fields: valueView(value),
        verb: 'Keep',
        run: () => put(keyspace, key, value, condition),
        done: 'The siblings are resolved.',
    });

export const erase = (keyspace, key, condition) =>
    ask({
        title: ['Delete ', text(key), '?'],
        explanation: promiseOf(condition),
        verb: 'Delete',
        run: () => remove(keyspace, key, condition).catch(explainMismatch),
        done: 'Deleted.',
    });

export async function download(keyspace, key, asOf) {
    try {
        const response = await request('GET', urlOf('kv', keyspace, key, { asOf }), { seconds: DOWNLOAD_SECONDS });
        // Not the value's media type: a blob has the console's origin, and must never be opened as a page.
        const href = URL.createObjectURL(new Blob([await response.blob()], { type: 'application/octet-stream' }));
        h('a', { href, download: key.split('/').at(-1) || 'value' }).click();
        setTimeout(() => URL.revokeObjectURL(href), DOWNLOAD_SECONDS * 1000);
    } catch (error) {
        announce(error.message);
    }
}
