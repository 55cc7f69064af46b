// Lists one level of the tree of keys, with a bounded number of scans however many keys lie below it.
import { get, path } from '../base/api.js';
import { bytesIn, compare, endOfPrefix, nameOf, toBase64 } from '../base/bytes.js';
import { withQuery } from '../base/route.js';

export const SEPARATOR = '/'.charCodeAt(0);

const PAGE_KEYS = 100;
const MAX_SCANS = 20;

const scan = (keyspace, query) =>
    get(withQuery(path`/v1/kv/${keyspace}`, { keysOnly: true, limit: PAGE_KEYS, ...query }));

/** For each row of a page: its key, or the folder below the prefix in which it lies. */
const childrenOf = (prefix, page) =>
    page.items.map(row => {
        const key = bytesIn(row, 'key');
        const end = key.indexOf(SEPARATOR, prefix.length) + 1;
        return end > 0
            ? { bytes: key.slice(0, end), isFolder: true }
            : { bytes: key, isFolder: false, version: row.version, readAt: page.readTimestamp };
    });

const distinct = children =>
    [...new Map(children.map(child => [nameOf(child.bytes), child])).values()].sort((left, right) =>
        compare(left.bytes, right.bytes),
    );

/** Returns `{ children, next }`. `next` holds the `start` and `cursor` of the following page, if there is one. */
export async function listLevel({ name, partitioning }, prefix, { asOf, start, cursor }) {
    if (partitioning === 'hash') {
        const page = await scan(name, { prefix64: toBase64(prefix), asOf, cursor });
        return {
            children: distinct(childrenOf(prefix, page)),
            next: page.cursor && { cursor: page.cursor },
        };
    }
    const end = endOfPrefix(prefix);
    let children = [];
    let next = { start: start ?? toBase64(prefix), cursor };
    for (let scans = 0; next && scans < MAX_SCANS && children.length < PAGE_KEYS; scans++) {
        const page = await scan(name, { start64: next.start, end64: toBase64(end), asOf, cursor: next.cursor });
        const found = childrenOf(prefix, page);
        children = distinct([...children, ...found]);
        // Keys are in order here, so the next scan can jump over the rest of a folder.
        next =
            page.cursor &&
            (found.at(-1)?.isFolder
                ? { start: toBase64(endOfPrefix(found.at(-1).bytes)) }
                : { start: next.start, cursor: page.cursor });
    }
    return { children, next };
}
