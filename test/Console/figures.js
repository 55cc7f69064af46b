// Measures what an open overview costs, and how fast large data appears. It asserts nothing, and needs Linux and a
// quiet machine.
import { readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { Tab } from './support/browser.js';
import { MAX_VALUE_BYTES } from './support/cluster.js';
import { browser, cluster, start, stop } from './support/scenario.js';

const OPEN_PAGES = 10;
const WINDOW_SECONDS = Number(process.env.CONSOLE_WINDOW_SECONDS ?? 60);
const KEYS = 1_000_000;
const BATCH_KEYS = 1000;
const FOLDERS = 10;

/** The fields utime and stime of proc_pid_stat(5), in hundredths of a second. */
const ticks = () =>
    Object.values(cluster.nodes)
        .flatMap(node => readFileSync(`/proc/${node.process.pid}/stat`, 'utf8').split(') ')[1].split(' ').slice(11, 13))
        .reduce((sum, field) => sum + Number(field), 0);

async function percentOfCore() {
    const before = ticks();
    await setTimeout(WINDOW_SECONDS * 1000);
    return (ticks() - before) / WINDOW_SECONDS;
}

async function measureOverview() {
    const tabs = [];
    while (tabs.length < OPEN_PAGES) tabs.push(await Tab.open(browser, cluster.url, cluster.admin));
    await percentOfCore(); // the nodes still compile code
    const open = await percentOfCore();
    for (const tab of tabs) await tab.page.close();
    const closed = await percentOfCore();
    console.log(
        `all nodes, % of a core: ${open.toFixed(1)} with ${OPEN_PAGES} overviews, ` +
            `${closed.toFixed(1)} with none, ${((open - closed) / OPEN_PAGES).toFixed(2)} for each`,
    );
}

async function measureKeys(...places) {
    const tab = await Tab.open(browser, cluster.url, cluster.admin);
    await tab.settle();
    for (const parameters of places) {
        const started = Date.now();
        await tab.visit('keys', parameters);
        console.log(
            `${Date.now() - started} ms`,
            parameters,
            `${await tab.card('Browse').getByRole('listitem').count()} entries`,
            ...tab.complaints,
        );
    }
    await tab.page.close();
}

try {
    await start();
    await measureOverview();
    await cluster.put('shop', 'large', 'x'.repeat(MAX_VALUE_BYTES));
    await measureKeys({ keyspace: 'shop', key: 'large' });
    for (const partitioning of ['range', 'hash']) {
        const keyspace = `million-by-${partitioning}`;
        await cluster.call('PUT', `/v1/keyspaces/${keyspace}`, { partitioning, partitions: 1, replicationFactor: 1 });
        for (let first = 0; first < KEYS; first += BATCH_KEYS) {
            await cluster.putMany(
                keyspace,
                Array.from({ length: BATCH_KEYS }, (_, index) => `folder${index % FOLDERS}/${first + index}`),
            );
        }
        await measureKeys({ keyspace }, { keyspace, prefix: 'folder7/' }, { keyspace, prefix: 'folder7/77777' });
    }
} finally {
    await stop();
}
