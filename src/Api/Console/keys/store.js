// Reads and writes single keys. A keyspace is its name here, and a key its name as in bytes.js.
import { get, path, request, serverNow } from '../base/api.js';
import { bytesIn, bytesOf, toBase64, utf8 } from '../base/bytes.js';
import { parseKeeping } from '../base/json.js';
import { watch } from '../base/live.js';
import { withQuery } from '../base/route.js';

/** The console reads, shows and edits no more of a value than this. */
export const MAX_SHOWN_BYTES = 64 * 1024;

/** Always key64, because a path cannot carry every key. */
export const urlOf = (root, keyspace, key, query) =>
    withQuery(path`/v1/${root}/${keyspace}`, { key64: toBase64(bytesOf(key)), ...query });

export const watchKeyspaces = () =>
    watch('keyspaces', async () => (await get('/v1/keyspaces')).keyspaces.filter(keyspace => !keyspace.system));
export const watchLocation = (keyspace, key) =>
    watch(withQuery('/v1/ring/locate', { keyspace, key64: toBase64(bytesOf(key)) }));

/** Watches the lease with a digest; null if it has ended. */
export function watchLease(digest) {
    const url = path`/v1/admin/leases/${digest}`;
    return watch(url, async () => {
        const response = await request('GET', url, { accept: [410] });
        return response.ok ? response.json() : null;
    });
}

/** The node whose replica took the write of a sibling; undefined if that replica is gone, or not known yet. */
export function coordinatorOf(keyspace, key, { dot }) {
    const place = watchLocation(keyspace, key).value;
    const replicas = place && watch(`/v1/ranges/${place.range}`, undefined, { polls: false }).value?.replicas;
    return replicas?.find(replica => dot.startsWith(replica.id?.replaceAll('-', '')))?.node;
}

/**
 * Watches `{ values, condition }`. A missing key has no value, and a key with siblings several. `condition` holds the
 * headers with which a write replaces exactly these values.
 */
export function watchEntry(keyspace, key, { asOf, isStrong }) {
    const url = urlOf('kv', keyspace, key, { asOf });
    return watch(
        url,
        async previous => {
            if (previous?.values.length > 1 && (await hasSameSiblings(url, previous))) return previous;
            const known = previous?.condition['If-Match'];
            const response = await request('GET', url, {
                accept: [300, 304, 404],
                headers: known ? { 'If-None-Match': known } : {},
            });
            if (response.status === 304) return previous;
            const values = await readValues(response);
            const context = response.headers.get('GrainDb-Context');
            if (!isStrong) return { values, condition: context ? { 'GrainDb-Context': context } : {} };
            return {
                values,
                condition: values.length > 0 ? { 'If-Match': `"${values[0].version}"` } : { 'If-None-Match': '*' },
            };
        },
        { polls: !asOf },
    );
}

/**
 * Siblings have no ETag, and may be megabytes. Their context changes with every write, but not when one of them
 * expires.
 */
async function hasSameSiblings(url, { values, condition }) {
    if (values.some(value => Date.parse(value.expiresAt) <= serverNow())) return false;
    // only a GET explains its failure
    const response = await request('HEAD', url, { accept: [300, 404] }).catch(() => null);
    return response?.status === 300 && response.headers.get('GrainDb-Context') === condition['GrainDb-Context'];
}

async function readValues(response) {
    if (response.status === 404) return [];
    if (response.status === 300) {
        return parseKeeping(await response.text(), ['json']).siblings.map(row => {
            const bytes = row.json ? utf8(row.json) : bytesIn(row, 'value');
            return { ...row, bytes, length: bytes.length };
        });
    }
    const { headers } = response;
    const bytes = await readBeginning(response.body.getReader(), MAX_SHOWN_BYTES);
    return [
        {
            bytes,
            length: Math.max(Number(headers.get('Content-Length')), bytes.length),
            contentType: headers.get('Content-Type'),
            version: headers.get('ETag').split('"')[1],
            expiresAt: headers.get('GrainDb-Expires-At'),
            leaseDigest: headers.get('GrainDb-Lease-Digest'),
        },
    ];
}

/** Ends the transfer once it has more bytes than the limit. */
export async function readBeginning(reader, limit) {
    const chunks = [];
    for (let length = 0; length <= limit;) {
        const { done, value } = await reader.read();
        if (done) break;
        chunks.push(value);
        length += value.length;
    }
    await reader.cancel();
    return new Uint8Array(await new Blob(chunks).arrayBuffer());
}

/**
 * Watches `{ type, value }` of a counter, set, map or register, with the value as JSON text; null for a missing key.
 */
export function watchDataType(keyspace, key) {
    const url = urlOf('crdt', keyspace, key);
    return watch(url, async () => {
        const response = await request('GET', url, { accept: [404] });
        return response.ok ? parseKeeping(await response.text(), ['value']) : null;
    });
}

/** A PUT would remove the expiry, unless it says how to keep it. Only the condition of a strong key has a version. */
export function put(keyspace, key, { bytes, contentType, expiresAt }, condition) {
    const isStrong = 'If-Match' in condition;
    const headers = { ...condition, 'Content-Type': contentType };
    if (expiresAt && !isStrong) headers['GrainDb-Expires-At'] = expiresAt;
    return request('PUT', urlOf('kv', keyspace, key, { ttl: expiresAt && isStrong ? 'keep' : undefined }), {
        body: bytes,
        headers,
    });
}

export const remove = (keyspace, key, condition) =>
    request('DELETE', urlOf('kv', keyspace, key), { headers: condition });
