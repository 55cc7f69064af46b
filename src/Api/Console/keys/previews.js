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
/** After a 429, reads come singly and this far apart. Each further 429 doubles the gap. */
const FIRST_GAP_MILLISECONDS = 250;
/** A slow load ends after this time, so that its rows appear. The next poll continues it. */
const SLOW_LOAD_MILLISECONDS = 4000;
/** A page that is done so long after the last 429 lets the next one begin at full speed. */
const CALM_MILLISECONDS = 60_000;

/** `{ gap, nextAt, refusedAt }` on the clock of `performance`; null at full speed. */
let pace = null;

/** What the newest load has so far. The next one continues it, so that a page whose keys keep changing gets done. */
let newest = { previews: new Map() };

/**
 * Watches `{ previews, error, isWaiting }`. A row is `{ name, version, readAt }`, and `previews` has a preview by the
 * name of each that was read. It reads again only the keys whose version has changed. After an error, or if it is
 * waiting for the rate of the API key, it goes on at the next poll.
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
    const endAt = performance.now() + SLOW_LOAD_MILLISECONDS;
    try {
        while (unread.length > 0 && sizeOfAll(previews) < PAGE_BYTES && newest.previews === previews) {
            if (pace?.nextAt > endAt) return { previews, isWaiting: true };
            if (pace?.nextAt > performance.now()) {
                await new Promise(resolve => setTimeout(resolve, pace.nextAt - performance.now()));
                continue; // a newer load may have begun meanwhile
            }
            if (pace) pace.nextAt = performance.now() + pace.gap;
            const refusals = [];
            await Promise.all(
                unread.splice(0, pace ? 1 : PARALLEL_READS).map(async row => {
                    // The snapshot of the list, so that a value passes the filter that has found it.
                    const url = urlOf('kv', keyspace, row.name, { asOf: row.readAt });
                    const response = await request('GET', url, { accept: [429] });
                    if (response.ok) previews.set(row.name, await readPreview(response, row));
                    else refusals.push(Number(response.headers.get('Retry-After')) || 1);
                }),
            );
            if (refusals.length > 0) {
                slowDown(Math.max(...refusals));
                return { previews, isWaiting: true };
            }
        }
        if (performance.now() - pace?.refusedAt > CALM_MILLISECONDS) pace = null;
        return { previews };
    } catch (error) {
        return { previews, error };
    }
}

function slowDown(retryAfterSeconds) {
    const gap = pace ? Math.min(2 * pace.gap, SLOW_LOAD_MILLISECONDS) : FIRST_GAP_MILLISECONDS;
    const refusedAt = performance.now();
    pace = { gap, nextAt: refusedAt + retryAfterSeconds * 1000, refusedAt };
}

/**
 * Returns `{ version, length, isCut, isJson, text, members, bytes }`. `members` is null unless the value is a JSON
 * object. Of a value that is no text, `text` is null, and `bytes` has the beginning.
 */
async function readPreview({ headers, body }, { version }) {
    const bytes = await readBeginning(body.getReader(), PREVIEW_BYTES);
    const length = Math.max(Number(headers.get('Content-Length')), bytes.length);
    const [beginning, isCut] = [bytes.subarray(0, PREVIEW_BYTES), length > PREVIEW_BYTES];
    const json = isJsonType(headers.get('Content-Type')) && decode(beginning, isCut)?.replace(/^\ufeff/, '');
    return json && (isCut || isJson(json))
        ? { version, length, isCut, isJson: true, text: json, members: membersOf(json) }
        : { version, length, isCut, isJson: false, text: textOf(beginning, isCut), members: null, bytes: beginning };
}
