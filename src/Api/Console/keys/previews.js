// Reads the beginnings of the values that a page of keys lists, at a bounded cost however large they are.
import { request } from '../base/api.js';
import { decode } from '../base/bytes.js';
import { isJson, membersOf } from '../base/json.js';
import { watch } from '../base/live.js';
import { readBeginning, urlOf } from './store.js';
import { isJsonType, textOf } from './value.js';

/** The browser reads no more of one value. A scan would bring all of it, and also the keys in folders. */
export const PREVIEW_BYTES = 16 * 1024;
/** A node loads a whole value to send its beginning. So no further one is asked for after this sum of sizes. */
export const PAGE_BYTES = 16 * 1024 * 1024;

const PARALLEL_READS = 4;

/** What the newest load has so far. The next one continues it, so that a page whose keys keep changing gets done. */
let newest = { previews: new Map() };

/**
 * Watches `{ previews, error }`. A row is `{ name, version, readAt }`, and `previews` has a preview by the name of each
 * that was read. It reads again only the keys whose version has changed, and goes on after an error at the next poll.
 */
export const watchPreviews = (keyspace, rows) =>
    watch(`previews/${keyspace}`, () => readPreviews(keyspace, rows), {
        revision: JSON.stringify(rows.map(({ name, version }) => [name, version])),
    });

export const sizeOfAll = previews => [...previews.values()].reduce((sum, { length }) => sum + length, 0);

async function readPreviews(keyspace, rows) {
    const known = newest.keyspace === keyspace ? newest.previews : new Map();
    const isKnown = ({ name, version }) => known.get(name)?.version === version;
    const previews = new Map(rows.filter(isKnown).map(({ name }) => [name, known.get(name)]));
    newest = { keyspace, previews };
    const unread = rows.filter(row => !isKnown(row));
    try {
        while (unread.length > 0 && sizeOfAll(previews) < PAGE_BYTES && newest.previews === previews) {
            const some = unread.splice(0, PARALLEL_READS);
            await Promise.all(some.map(async row => previews.set(row.name, await readPreview(keyspace, row))));
        }
        return { previews };
    } catch (error) {
        return { previews, error };
    }
}

/**
 * Returns `{ version, length, isCut, isJson, text, members }`. `text` is null for other bytes, and `members` unless the
 * value is a JSON object. It reads the snapshot of the list, so that a value passes the filter that has found it.
 */
async function readPreview(keyspace, { name, version, readAt }) {
    const { headers, body } = await request('GET', urlOf('kv', keyspace, name, { asOf: readAt }));
    const bytes = await readBeginning(body.getReader(), PREVIEW_BYTES);
    const length = Math.max(Number(headers.get('Content-Length')), bytes.length);
    const [beginning, isCut] = [bytes.subarray(0, PREVIEW_BYTES), length > PREVIEW_BYTES];
    const json = isJsonType(headers.get('Content-Type')) && decode(beginning, isCut)?.replace(/^\ufeff/, '');
    return json && (isCut || isJson(json))
        ? { version, length, isCut, isJson: true, text: json, members: membersOf(json) }
        : { version, length, isCut, isJson: false, text: textOf(beginning, isCut), members: null };
}
