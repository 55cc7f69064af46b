import assert from 'node:assert/strict';
import createClient from 'openapi-fetch';
import type { paths } from './schema';

const db = createClient<paths>({ baseUrl: process.env.GRAINDB_ENDPOINT ?? 'http://localhost:8080' });
const keyspace = 'default';

for (const name of ['Bern', 'Oslo', 'Rome']) {
    const params = { path: { keyspace, key: `cities/${name}` } };
    assert.ifError((await db.PUT('/v1/kv/{keyspace}/{key}', { params, body: { name } })).error);
    const { data: city } = await db.GET('/v1/kv/{keyspace}/{key}', { params });
    assert.equal((city as { name: string }).name, name);
}

const keys = [];
const query: { prefix: string; limit: number; cursor?: string } = { prefix: 'cities/', limit: 2 };
do {
    const { data: page, error } = await db.GET('/v1/kv/{keyspace}', { params: { path: { keyspace }, query } });
    if (error) throw new Error(error.detail);
    keys.push(...page.items.map(row => row.key));
    query.cursor = page.cursor;
} while (query.cursor !== undefined);
assert.deepEqual(keys, ['cities/Bern', 'cities/Oslo', 'cities/Rome']);
