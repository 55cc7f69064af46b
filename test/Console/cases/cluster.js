import assert from 'node:assert/strict';
import { Tab } from '../support/browser.js';
import { until } from '../support/cluster.js';
import { browser, cluster, scenario } from '../support/scenario.js';

const locate = (keyspace, key) => cluster.call('GET', `/v1/ring/locate?keyspace=${keyspace}&key=${key}`);
const node = name => cluster.call('GET', `/v1/nodes/${name}`);
const movesEnd = () =>
    until(async () =>
        (await cluster.call('GET', '/v1/operations')).operations.every(operation => operation.state !== 'running'),
    );

export function clusterCases() {
    scenario(
        'the overview counts requests, and the heat map leads to the busy range',
        { role: 'reader' },
        async tab => {
            await tab.sees('The first figures');
            for (let reads = 0; reads < 300; reads++) await (await cluster.read('shop', 'stock/apple')).text();
            await tab
                .card('Requests here')
                .getByRole('row', { name: /^get 300 ≤/ })
                .waitFor();
            await tab.link('Ranges').click();
            await tab.link(new RegExp(`in range ${(await locate('shop', 'stock/apple')).range}$`)).click();
            await tab.sees('stock/', 'Details');
        },
    );

    scenario('the overview shows memory and disk of each node', { role: 'reader' }, async tab => {
        for (const name of ['node1', 'node2', 'node3'])
            await tab
                .card('Memory and disk')
                .getByRole('row', { name: new RegExp(`^${name}( \\d[\\d.,\\s]*\\w*B){4} `) })
                .waitFor();
    });

    scenario('the overview shows whether each node keeps up', { role: 'reader' }, async tab => {
        const rowOf = name => tab.card('Load').getByRole('row', { name });
        await rowOf(/^node2 \d+ \d+ /).waitFor();

        const json = await cluster.call('GET', '/v1/nodes');
        const index = { keyspace: 'shop', building: false };
        const indexes = [
            { ...index, name: 'fresh', lagMs: 100 },
            { ...index, name: '<b>late', lagMs: 12_000 },
        ];
        json.nodes[0].load = { laneWaiting: 40, overloaded: 7, indexes };
        await tab.page.route('**/v1/nodes', route => route.fulfill({ json }));
        await rowOf(/^node1 40 7 <b>late of shop: 12\ss behind/).waitFor();
    });

    scenario('the overview shows the warnings of the nodes', { role: 'reader' }, async tab => {
        const json = { ...(await cluster.call('GET', '/v1/nodes')), warnings: ['node node2 has damaged runs'] };
        await tab.page.route('**/v1/nodes', route => route.fulfill({ json }));
        await tab.sees(json.warnings[0], 'Warnings of the nodes');
        await tab.link(/^Warnings 1 /).click();
        await tab.page.getByRole('heading', { name: 'Warnings', exact: true }).waitFor();
    });

    scenario('the overview shows how the backups go', { role: 'reader' }, async tab => {
        const backups = { newest: 'monday', ageSeconds: 600, everySeconds: 300, lastError: 'the disk is full' };
        const json = { ...(await cluster.call('GET', '/v1/nodes')), backups };
        await tab.page.route('**/v1/nodes', route => route.fulfill({ json }));
        await tab.sees('10 min old: monday', 'Backups');
        await tab.sees('The last attempt failed: the disk is full', 'Backups');
    });

    scenario('one region needs no table', { role: 'admin' }, async tab => {
        await tab.link('Regions').click();
        await tab.sees('The region local has 3 nodes', 'This database has one region');
    });

    scenario(
        'the ring finds the leader of a key; it is handed over; an update keeps what is typed',
        { role: 'operator' },
        async tab => {
            await cluster.read('default', 'x');
            const { range, leader, replicas } = await locate('default', 'x');
            const field = tab.page.getByLabel('Key', { exact: true });
            await tab.link('Ring').click();
            await field.fill('x');
            await tab.settle();
            const before = await tab.page.locator('.freshness').textContent();
            await tab.page.locator('.freshness', { hasNotText: before }).waitFor();
            await tab.page.keyboard.press('Enter');
            await tab.sees(`${leader} leads it`);
            await tab.link(`range ${range}`).click();
            const next = replicas.find(name => name !== leader);
            await tab.act(`Make leader: ${next}`);
            await tab.sees(next, 'Details');
        },
    );

    scenario('a plan has an address, which shows it only to an operator', { role: 'operator' }, async tab => {
        await tab.visit('ring');
        await tab.act('Plan a change', { 'Weight of node1': '3' });
        await tab.button('Commit plan').waitFor();
        await tab.page.reload();
        await tab.sees('node1 gets weight 3', 'Plan');
        await tab.sees(/1 → 3/, 'Shares');
        await tab.button('Sign out').click();
        await tab.signIn((await cluster.createKey('reader')).key);
        await tab.sees('you need the role operator', 'Plan');
        assert.equal(await tab.button('Commit plan').count(), 0);
    });

    scenario('a plan of a node of 0.7.0 does not claim that no leader moves', { role: 'operator' }, async tab => {
        const json = await cluster.call('POST', '/v1/ring/plan', { weights: { node1: 2 } });
        await tab.page.route('**/v1/ring/plan', route => route.fulfill({ json: { ...json, leaders: undefined } }));
        await tab.visit('ring', { 'weight.node1': 2 });
        await tab.sees('Leaders may change', 'Plan');
    });

    scenario(
        'a plan names the leaders that move, and moves them only when it is committed',
        { role: 'operator' },
        async tab => {
            await tab.visit('ring');
            await tab.act('Plan a change', { 'Add a node': 'node9' });
            await tab.sees('only a preview');
            assert.equal(await tab.button('Commit plan').count(), 0);
            await tab.act('Plan again', { 'Add a node': '', 'Weight of node2': '2' });
            await tab.sees(/moves?: .*B in about.* \d+ leaders move/, 'Plan');
            const named = await tab
                .card('Plan')
                .getByRole('row', { name: /^node\d node2 \d+ of / })
                .getByRole('link')
                .allTextContents();
            const primaries = async () =>
                new Map(
                    (await cluster.call('GET', '/v1/ranges')).ranges.map(range => [range.id, range.replicas[0].node]),
                );
            const before = await primaries();
            assert.equal((await node('node2')).weight, 1);
            await tab.act('Commit plan');
            assert.equal((await node('node2')).weight, 2);
            await tab.sees('plan', 'Moves of ranges');
            await movesEnd();
            const moved = [...(await primaries())].filter(([id, name]) => name === 'node2' && before.get(id) !== name);
            assert.deepEqual(new Set(named.map(text => parseInt(text, 10))), new Set(moved.map(([id]) => id)));
        },
    );

    scenario(
        'a drain is refused with three nodes, and works with a fourth, which asks for no key',
        { role: 'operator', refused: /status of 409/ },
        async tab => {
            await tab.button('Drain node3').click();
            await tab.submit();
            await tab.sees('Nothing was changed');

            await cluster.call('PATCH', '/v1/admin/balancer', { enabled: false });
            await cluster.startNode('node4', { requiresKeys: false });
            const open = await Tab.open(browser, cluster.nodes.node4.url);
            await open.act('Drain node4');
            assert.equal((await node('node4')).state, 'draining');
            await open.act('Activate node4');
            assert.equal((await node('node4')).state, 'active');
            await fetch(`${open.url}/v1/kv/default/unsigned`, { method: 'PUT', body: '1' });
            await open.visit('keys', { key: 'unsigned' });
            await open.sees('only if the request had an API key', 'Versions');
            assert.deepEqual(open.complaints, []);
            await open.page.close();
            await movesEnd();
        },
    );

    scenario(
        'nodes die while the page is open, and silence is red',
        { role: 'reader', refused: /status of 50[34]|net::ERR/ },
        async tab => {
            await tab.sees(/nodes are up, and all \d+ ranges are healthy/);
            await cluster.kill('node3');
            await tab.sees(/node3 is down.* unavailable.* degraded/);
            const { ranges } = await cluster.status();
            assert.ok(ranges.unavailable > 0);
            await tab.link(new RegExp(`^Ranges unavailable ${ranges.unavailable} `)).waitFor();
            await tab.link('Ranges').click();
            await tab.link(/^Range \d+$/).click();
            await tab.sees('No majority of its replicas can take a write: node3 does not respond.');
            await tab.link('Overview').click();
            await tab.link(/^Ranges degraded/).click();
            await tab.link(/^Range \d+$/).click();
            await tab.sees(/It has a majority.*node3 does not respond/);

            // The other nodes answer, so only the dead node and its ranges are missing.
            await tab.visit('keys', { keyspace: 'shop', prefix: 'prices/', where: '$.currency = "EUR"' });
            await tab.sees('990.00', 'Values');
            await tab.visit('ring');
            await tab
                .card('Nodes')
                .getByRole('row', { name: /^node3 down/ })
                .waitFor();

            await tab.visit('overview');
            for (const name of Object.keys(cluster.nodes).filter(name => name !== 'node1')) await cluster.kill(name);
            await tab.page.locator('.verdict.bad', { hasText: 'The state of the cluster is unknown' }).waitFor();
            await cluster.kill('node1');
            await tab.sees(/The node at .* does not respond/);
            await tab.link(/^Ranges healthy unknown/).waitFor();
            assert.deepEqual(new Set(await tab.page.locator('.tile strong').allTextContents()), new Set(['unknown']));
        },
    );
}
