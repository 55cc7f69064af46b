// A small shop: keys with versions, siblings, orders, and a stuck saga.
import { until } from './cluster.js';

export const JSON_TYPE = 'application/json';

export async function loadSample(cluster) {
    await cluster.call('PUT', '/v1/keyspaces/shop', { splitKeys: ['customers/', 'customers/h', 'invoices/', 'prices/', 'stock/'] });
    await cluster.call('PUT', '/v1/keyspaces/carts', { family: 'eventual', conflict: 'siblings', partitions: 2 });
    await cluster.call('PUT', '/v1/keyspaces/scratch', { partitioning: 'hash', partitions: 8, replicationFactor: 1 });
    await cluster.putMany('scratch', Array.from({ length: 150 }, (_, index) => `job-${index}`));
    await cluster.putMany('shop', ['banner', 'customers/ada', 'customers/linus', 'prices/pear', 'prices/plum', 'prices/sale/fig', 'stock/apple']);
    await cluster.putMany('shop', Array.from({ length: 500 }, (_, index) => `invoices/${1000 + index}`));
    await cluster.put('default', 'x', 'hello');
    for (const [price, name] of [['9.50', 'shop admin'], ['9.90', 'shop admin'], ['990.00', 'nightly import']]) {
        await cluster.putAs(await cluster.createKey('writer', { name }), 'shop', 'prices/apple', { price, currency: 'EUR', tags: ['fruit'] });
    }
    for (const item of ['bread', 'eggs']) await cluster.put('carts', 'ada', JSON.stringify(['milk', item]), JSON_TYPE);

    await cluster.call('PUT', '/v1/inventory/apple', { available: 100, price: '9.90' });
    await cluster.call('PUT', '/v1/payments/accounts/ada', { balance: '100.00' });
    for (const [id, quantity] of [['o-1', 2], ['o-2', 50]]) {
        await cluster.call('POST', '/v1/orders', { id, customer: 'Ada', lines: [{ sku: 'apple', quantity }], payment: { account: 'ada' } });
        await cluster.call('GET', `/v1/orders/${id}?wait=30s`);
    }
    const step = { service: 'booking', action: 'reserve', compensation: 'release' };
    await cluster.call('PUT', '/v1/saga-definitions/trip/1', { steps: [{ name: 'hotel', ...step }, { name: 'flight', ...step }, { name: 'car', waitFor: 'approval', ...step }] });
    await startTrip(cluster, 'trip-4711', 'stuckBackward');
    await startTrip(cluster, 'trip-4712', 'waiting');
}

/** Returns when the saga has the status: waiting, stuckForward or stuckBackward. */
export async function startTrip(cluster, id, status, reason = 'the hotel does not know this booking') {
    if (status === 'stuckForward') cluster.refusals.set(`${id}/hotel/reserve`, [400, reason]);
    if (status === 'stuckBackward') cluster.refusals.set(`${id}/flight/reserve`, [422, 'no seats left']).set(`${id}/hotel/release`, [422, reason]);
    await cluster.call('POST', '/v1/sagas', { id, definition: 'trip', input: { traveller: 'Ada', to: 'Lisbon' } });
    await until(async () => (await cluster.call('GET', `/v1/sagas/${id}`)).status === status);
}
