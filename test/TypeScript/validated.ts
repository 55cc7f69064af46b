import assert from 'node:assert/strict';
import * as db from './graindb';
import { client } from './graindb/client.gen';

client.setConfig({ baseUrl: process.env.GRAINDB_ENDPOINT ?? 'http://localhost:8080', auth: process.env.GRAINDB_KEY });
const keyspace = 'default';

type User = { name: string };
const path = { keyspace, key: 'users/ada' };
await db.putKey({ path, body: { name: 'Ada' } });
const { data: user, response } = await db.getKey({ path });
assert.equal((user as User).name, 'Ada');
assert.equal(response.headers.get('Content-Type'), 'application/json');

const logo = { keyspace, key: 'logo' };
const bytes = new Uint8Array([137, 80, 78, 71]);
await db.putKey({ path: logo, body: bytes, bodySerializer: null, headers: { 'Content-Type': 'image/png' } });
const { data: stored } = await db.getKey({ path: logo, parseAs: 'arrayBuffer' });
assert.deepEqual(stored, bytes.buffer);

for (const n of [1, 2, 3, 4, 5]) await db.putKey({ path: { keyspace, key: `numbers/${n}` }, body: n });
const pages = [];
let cursor: string | undefined;
do {
    const { data: page } = await db.scanKeys({ path: { keyspace }, query: { prefix: 'numbers/', limit: 2, cursor } });
    pages.push(page.items.map(row => row.json));
    cursor = page.cursor;
} while (cursor !== undefined);
assert.deepEqual(pages, [[1, 2], [3, 4], [5]]);

await db.putKey({ path: { keyspace, key: 'balance/ada' }, body: 10 });
const transfer: db.TransactBody = {
    isolation: 'serializable',
    checks: [{ keyspace, key: 'balance/ada', atLeast: 7 }],
    writes: [
        { increment: { keyspace, key: 'balance/ada', by: -7 } },
        { increment: { keyspace, key: 'balance/bob', by: 7 } },
    ],
};
const once = { 'Idempotency-Key': crypto.randomUUID() };
const { data: paid } = await db.transact({ body: transfer, headers: once });
assert.equal(paid.results[0].value, 3);
const { data: repeated } = await db.transact({ body: transfer, headers: once });
assert.equal(repeated.commitTimestamp, paid.commitTimestamp);
const { data: refused } = await db.transact({ body: transfer });
assert.equal(refused.committed, false);
assert.equal(refused.failedChecks?.[0].atLeast, 7);

const { data: lease } = await db.grantLease({ body: { ttl: '5m' } });
const worker = { keyspace, key: 'workers/a' };
await db.putKey({ path: worker, query: { lease: lease.id }, body: { host: 'a.example' } });
await db.renewLease({ path: { id: lease.id } });
await db.endLease({ path: { id: lease.id } });
await assert.rejects(db.getKey({ path: worker }), { code: 'key_not_found', outcome: 'notApplied' });

await db.putAccount({ path: { name: 'ada' }, body: { balance: '100.00' } });
await db.putSagaDefinition({
    path: { name: 'fee', version: '1' },
    body: { steps: [{ name: 'pay', service: 'payment', action: 'charge', compensation: 'refund' }] },
});
const input = { account: 'ada', amount: '2.50' };
const { data: started } = await db.startSaga({ body: { definition: 'fee', input } });
const { data: saga } = await db.getSaga({ path: { id: started.id }, query: { wait: '60s' } });
assert.equal(saga.status, 'completed');

const binary = { keyspace, key64: '_w' };
await db.putKey64({ path: { keyspace }, query: { key64: binary.key64 }, body: [1] });
const { data: batch } = await db.postBatch({ body: { ops: [{ get: binary }] } });
assert.deepEqual(batch.results[0].json, [1]);

// The manual does not show the rest. These answers have absent members, nulls, enums and times.
assert.deepEqual((await db.getHistory({ path })).data.versions[0].json, user);
await db.scanKeys({ path: { keyspace }, query: { keysOnly: true } });
await db.putKey({ path, body: user, query: { explain: true } });
await db.getKey({ path, query: { explain: true } });
await db.getSagaHistory({ path: { id: saga.id } });
await db.listKeyspaces();
await db.listRanges();
await db.listNodes();
await db.patchNode({ path: { name: 'node1' }, body: { weight: 2 } });

// Validation is really on, for requests and for answers.
// @ts-expect-error: there is no such isolation
await assert.rejects(db.transact({ body: { ...transfer, isolation: 'none' } }), { name: 'ZodError' });
await assert.rejects(db.scanKeys({ path: { keyspace }, fetch: async () => Response.json({}) }), { name: 'ZodError' });
