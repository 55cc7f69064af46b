// The Orleans dashboard, on nodes with different weights.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { ARTIFACTS, until } from '../support/cluster.js';
import { cluster, scenario } from '../support/scenario.js';

const LEADER = 'GrainDb.Grains.Ranges.RangeLeaderGrain';
const CONNECTIONS = 32;
const LOAD_MILLISECONDS = 20_000;

const sum = numbers => numbers.reduce((total, number) => total + number, 0);

/** The numbers in the page's table of silos: for node1, node2 and node3. */
async function shownLeaders(tab) {
    const { hosts } = await cluster.call('GET', '/dashboard/DashboardCounters');
    const shown = [];
    for (const { siloAddress } of hosts.sort((one, other) => one.siloName.localeCompare(other.siloName))) {
        const cells = await tab.page.locator('tr', { hasText: siloAddress }).locator('td').allTextContents();
        shown.push(Number(cells[1] ?? 0));
    }
    return shown;
}

async function trueLeaders() {
    const { ranges } = await cluster.call('GET', '/v1/ranges');
    return Object.keys(cluster.nodes)
        .sort()
        .map(name => ranges.filter(range => range.leader === name).length);
}

/** The calls of the last 100 seconds, from which the page draws its charts. */
async function countedCalls(method) {
    const seconds = (await cluster.call('GET', `/dashboard/GrainStats/${LEADER}`))[`${LEADER}.${method}`] ?? {};
    return sum(Object.values(seconds).map(second => second.count));
}

/** Returns the number of puts, which is also that of the gets. */
async function load(connection, end) {
    let puts = 0;
    for (; Date.now() < end; puts++) {
        await cluster.put('spread', `${connection}/${puts}`, '1');
        assert.equal(await (await cluster.read('spread', `${connection}/${puts}`)).text(), '1');
    }
    return puts;
}

export function dashboardCases() {
    scenario('the dashboard shows the leaders of each silo, and all their calls', { role: 'reader' }, async tab => {
        await cluster.call('PUT', '/v1/keyspaces/spread', { partitioning: 'hash', partitions: 14 });
        await tab.page.setExtraHTTPHeaders({ Authorization: `Bearer ${cluster.admin}` });
        await tab.page.goto(`${cluster.url}/dashboard/#/grain/${LEADER}`);
        const showsLeaders = async () => isDeepStrictEqual(await shownLeaders(tab), await trueLeaders());
        await until(showsLeaders);

        const end = Date.now() + LOAD_MILLISECONDS;
        const puts = sum(await Promise.all(Array.from({ length: CONNECTIONS }, (_, number) => load(number, end))));
        await tab.page.screenshot({ path: join(ARTIFACTS, 'dashboard.png'), fullPage: true });
        for (const method of ['WriteAsync', 'ReadAsync']) {
            await until(async () => (await countedCalls(method)) >= puts * 0.95);
            assert.ok((await countedCalls(method)) <= puts * 1.2, `${method} is counted too often`);
        }
        await until(showsLeaders);
        const [usual, heavy, light] = await shownLeaders(tab);
        console.log(`${puts} puts, ${await countedCalls('WriteAsync')} counted; leaders: ${[usual, heavy, light]}`);
        assert.ok(heavy > usual && usual > light);

        await cluster.call('DELETE', '/v1/keyspaces/spread?confirm=spread');
        await until(async () => sum(await shownLeaders(tab)) <= usual + heavy + light - 14 && (await showsLeaders()));
    });
}
