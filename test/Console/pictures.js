// Takes pictures of every page of a cluster that has data, load, a dead node and a stuck saga. Then of three regions,
// as they fail.
import assert from 'node:assert/strict';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { Tab, WIDTHS } from './support/browser.js';
import { ARTIFACTS, ROOT } from './support/cluster.js';
import { loadIssues, loseRegion } from './support/sample.js';
import { browser, cluster, start, startRegions, stop } from './support/scenario.js';

const LOAD_SECONDS = 20;
const LOAD_PAUSE_MILLISECONDS = 40;

async function shoot(tab, name) {
    await tab.settle();
    for (const width of WIDTHS) {
        await tab.resize(width);
        for (const colorScheme of ['dark', 'light']) {
            await tab.page.emulateMedia({ colorScheme });
            await tab.page.screenshot({
                path: join(ARTIFACTS, `${name}-${width}-${colorScheme}.png`),
                fullPage: true,
                caret: 'initial',
            });
        }
    }
}

/** Even load, and in the second half a hot key. */
async function load() {
    const started = Date.now();
    const progress = () => (Date.now() - started) / 1000 / LOAD_SECONDS;
    for (let round = 0; progress() < 1; round++) {
        await cluster.put('default', `visit/${round % 50}`, '1');
        for (const key of ['customers/ada', ...Array(progress() < 0.5 ? 0 : 6).fill('prices/apple')])
            await (await cluster.read('shop', key)).text();
        await setTimeout(LOAD_PAUSE_MILLISECONDS);
    }
}

async function oneRegion() {
    await start();
    const tab = await Tab.open(browser, cluster.url);
    await shoot(tab, 'sign-in');
    await tab.signIn((await cluster.createKey('operator')).key);
    await tab.visit('ring', { key: 'x' });
    await tab.button('Plan a change').click();
    await shoot(tab, 'dialog');
    await tab.submit({ 'Weight of node2': '2' });
    await tab.button('Commit plan').waitFor();
    await shoot(tab, 'plan');
    await tab.button('Discard').click();

    await loadIssues(cluster, 'issues/', 120);
    await cluster.kill('node3');
    await tab.visit('overview');
    await load();
    await tab.sees('node3 is down');
    await shoot(tab, 'overview');
    for (const [name, ...place] of [
        ['ranges', 'ranges'],
        ['range', 'ranges', { id: 7 }],
        ['ring', 'ring', { key: 'x' }],
        ['keys', 'keys', { keyspace: 'shop', prefix: 'prices/', key: 'prices/apple' }],
        ['table', 'keys', { prefix: 'issues/' }],
        ['siblings', 'keys', { keyspace: 'carts', key: 'ada' }],
        ['leases', 'leases'],
        ['sagas', 'sagas'],
        ['saga', 'sagas', { id: 'trip-4711' }],
        ['order', 'sagas', { id: 'o-2' }],
        ['one-region', 'regions'],
    ]) {
        await tab.visit(...place);
        await shoot(tab, name);
    }
    assert.deepEqual(
        tab.complaints.filter(line => !/status of 50[34]/.test(line)),
        [],
    );
    copyFileSync(join(ARTIFACTS, 'overview-1600-light.png'), join(ROOT, 'docs/console.png'));
    copyFileSync(join(ARTIFACTS, 'table-1600-light.png'), join(ROOT, 'docs/console-table.png'));
}

async function threeRegions() {
    await startRegions();
    const tab = await Tab.open(browser, cluster.url, (await cluster.createKey('admin')).key);
    const visit = async (name, ...place) => {
        await tab.visit(...place);
        await shoot(tab, name);
    };
    await visit('regions', 'regions');
    await visit('regions-ring', 'ring');
    await loseRegion(cluster, 'ride/17', 'booked for Ada');
    await visit('regions-overview', 'overview');
    await visit('regions-ranges', 'ranges', { node: 'ap1' });
    await visit('regions-silent', 'regions');
    await tab.button('Fail over ap').click();
    await tab.page.getByLabel('New home').selectOption('us');
    await tab.submit();
    const timestamp = await tab.page.locator('dialog label code').textContent();
    await shoot(tab, 'regions-preview');
    await tab.submit({ 'To accept the loss': timestamp });
    await tab.sees('has begun');
    await cluster.restart('ap1');
    await tab.visit('regions', { lost: 'rides' });
    await tab.sees('booked for Ada');
    await shoot(tab, 'regions-lost');
    await Promise.all(['us1', 'ap1'].map(name => cluster.kill(name)));
    await tab.sees('reaches no other region');
    await visit('regions-cut-off-overview', 'overview');
    await visit('regions-cut-off', 'regions');
    assert.deepEqual(
        tab.complaints.filter(line => !/status of 50[34]/.test(line)),
        [],
    );
}

for (const shootAll of [oneRegion, threeRegions].filter(({ name }) => name.match(process.env.CONSOLE_PICTURES ?? '')))
    await shootAll().finally(stop);
console.log(`The pictures are in ${ARTIFACTS}.`);
