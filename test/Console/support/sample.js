// A small shop: keys with versions, siblings, orders, and a stuck saga.
import { until } from './cluster.js';

export const JSON_TYPE = 'application/json';

export async function loadSample(cluster) {
    await cluster.call('PUT', '/v1/keyspaces/shop', {
        splitKeys: ['customers/', 'customers/h', 'invoices/', 'prices/', 'stock/'],
    });
    await cluster.call('PUT', '/v1/keyspaces/carts', { family: 'eventual', conflict: 'siblings', partitions: 2 });
    await cluster.call('PUT', '/v1/keyspaces/scratch', { partitioning: 'hash', partitions: 8, replicationFactor: 1 });
    await cluster.putMany(
        'scratch',
        Array.from({ length: 150 }, (_, index) => `job-${index}`),
    );
    await cluster.putMany('shop', [
        'banner',
        'customers/ada',
        'customers/linus',
        'prices/pear',
        'prices/plum',
        'prices/sale/fig',
        'stock/apple',
    ]);
    await cluster.putMany(
        'shop',
        Array.from({ length: 500 }, (_, index) => `invoices/${1000 + index}`),
    );
    await cluster.put('default', 'x', 'hello');
    const lease = await cluster.call('POST', '/v1/leases', { ttl: '1h' });
    await cluster.put('default', 'locks/reports', 'worker 7', 'text/plain', `&lease=${lease.id}`);
    for (const [price, name] of [
        ['9.50', 'shop admin'],
        ['9.90', 'shop admin'],
        ['990.00', 'nightly import'],
    ]) {
        await cluster.putAs(await cluster.createKey('writer', { name }), 'shop', 'prices/apple', {
            price,
            currency: 'EUR',
            tags: ['fruit'],
        });
    }
    for (const item of ['bread', 'eggs']) await cluster.put('carts', 'ada', JSON.stringify(['milk', item]), JSON_TYPE);

    await cluster.call('PUT', '/v1/inventory/apple', { available: 100, price: '9.90' });
    await cluster.call('PUT', '/v1/payments/accounts/ada', { balance: '100.00' });
    for (const [id, quantity] of [
        ['o-1', 2],
        ['o-2', 50],
    ]) {
        await cluster.call('POST', '/v1/orders', {
            id,
            customer: 'Ada',
            lines: [{ sku: 'apple', quantity }],
            payment: { account: 'ada' },
        });
        await cluster.call('GET', `/v1/orders/${id}?wait=30s`);
    }
    const step = { service: 'booking', action: 'reserve', compensation: 'release' };
    await cluster.call('PUT', '/v1/saga-definitions/trip/1', {
        steps: [
            { name: 'hotel', ...step },
            { name: 'flight', ...step },
            { name: 'car', waitFor: 'approval', ...step },
        ],
    });
    await startTrip(cluster, 'trip-4711', 'stuckBackward');
    await startTrip(cluster, 'trip-4712', 'waiting');
}

/** The issues of a tracker, in the keyspace "default". */
export function loadIssues(cluster, prefix, count) {
    const titles = [
        'Login fails with a plus in the address',
        'Export the list as CSV',
        'Dark mode forgets its setting',
        'Search finds closed issues first, although the filter says that only open ones are wanted',
        'Typo on the start page',
        'Escape <script> in comments',
        'Slow start after an update',
    ];
    const writes = Array.from({ length: count }, (_, index) => ({
        put: {
            keyspace: 'default',
            key: prefix + String(index + 1).padStart(4, '0'),
            json: {
                title: titles[index % titles.length],
                status: index % 3 ? 'open' : 'closed',
                assignee: ['ada', 'grace', null, 'linus', 'ada'][index % 5],
                votes: (index * 37) % 120,
                labels: [['bug'], ['idea', 'ui'], [], ['bug', 'search']][index % 4],
                created: new Date(Date.UTC(2027, 0, 4 + index, 9)).toISOString().slice(0, 10),
                body: 'Steps to reproduce',
            },
        },
    }));
    return cluster.call('POST', '/v1/transact', { writes });
}

/** Keyspaces at home in eu, us and ap. Returns when the catalog can outlive each region, and all readers follow. */
export async function loadRegionSample(cluster) {
    await until(async () =>
        (await cluster.call('GET', '/v1/regions')).regions.every(region => region.reachable && region.canFailOver),
    );
    for (const [name, home, readers] of [
        ['shop', 'eu', ['us', 'ap']],
        ['tickets', 'us', ['eu']],
        ['rides', 'ap', ['us']],
        ['receipts', 'ap', []],
    ]) {
        await cluster.call('PUT', `/v1/keyspaces/${name}`, { partitions: 1, regions: { home, readers } });
        await cluster.put(name, 'first', '1');
    }
    await until(async () =>
        (await cluster.call('GET', '/v1/regions')).regions.every(region => region.readers.every(lag => lag.upTo)),
    );
    await until(async () =>
        (await cluster.call('GET', '/v1/operations')).operations.every(operation => operation.state !== 'running'),
    );
}

/** ap acknowledges a write that its reader in us cannot have, and dies. */
export async function loseRegion(cluster, key, value) {
    const reaches = async (from, name) => {
        const response = await fetch(`${cluster.nodes[from].url}/v1/regions`, {
            headers: { Authorization: `Bearer ${cluster.admin}` },
        });
        return (await response.json()).regions.find(region => region.name === name).reachable;
    };
    cluster.nodes.us1.process.kill('SIGSTOP');
    await until(async () => !(await reaches('ap1', 'us')));
    await cluster.put('rides', key, value);
    await cluster.kill('ap1');
    cluster.nodes.us1.process.kill('SIGCONT');
    await until(async () => (await reaches('eu1', 'us')) && (await cluster.fetch('GET', '/v1/nodes')).ok);
}

/** Returns when the saga has the status: waiting, stuckForward or stuckBackward. */
export async function startTrip(cluster, id, status, reason = 'the hotel does not know this booking') {
    if (status === 'stuckForward') cluster.refusals.set(`${id}/hotel/reserve`, [400, reason]);
    if (status === 'stuckBackward')
        cluster.refusals.set(`${id}/flight/reserve`, [422, 'no seats left']).set(`${id}/hotel/release`, [422, reason]);
    await cluster.call('POST', '/v1/sagas', { id, definition: 'trip', input: { traveller: 'Ada', to: 'Lisbon' } });
    await until(async () => (await cluster.call('GET', `/v1/sagas/${id}`)).status === status);
}
