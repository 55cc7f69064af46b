// The cluster and the browser that all tests share.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { launch, Tab } from './browser.js';
import { ARTIFACTS, Cluster } from './cluster.js';
import { loadRegionSample, loadSample } from './sample.js';

export let cluster;
export let browser;
let whenStarted;

export async function start() {
    cluster = new Cluster();
    await cluster.start();
    await loadSample(cluster);
    browser = await launch();
}

export async function startWeighted() {
    cluster = new Cluster();
    await cluster.start([1, 2, 0.5]);
    browser = await launch();
}

export async function startRegions() {
    cluster = new Cluster();
    await cluster.startRegions(['eu', 'us', 'ap']);
    await loadRegionSample(cluster);
    browser = await launch();
}

export async function stop() {
    await browser?.close();
    await cluster?.stop();
    cluster = browser = undefined;
}

/** The first scenario of the suite that runs starts its cluster. So a run of some tests starts only what they need. */
export function startLazily(begin) {
    let started;
    before(() => {
        whenStarted = () => (started ??= begin());
    });
    after(stop);
}

/**
 * A test with a new tab and a new API key. It fails on every error in the browser's console. Chromium also logs each
 * request that failed, so `refused` matches those that the test causes on purpose.
 */
export const scenario = (title, { role, refused, ...members }, run) =>
    test(title, async () => {
        await whenStarted();
        const key = await cluster.createKey(role, members);
        const tab = await Tab.open(browser, cluster.url, key.key);
        try {
            await run(tab, key);
            assert.deepEqual(
                tab.complaints.filter(line => !(line.startsWith('Failed to load resource') && refused?.test(line))),
                [],
            );
        } catch (error) {
            console.error(tab.complaints);
            await tab.page.screenshot({ path: join(ARTIFACTS, `failed-${title.replace(/\W+/g, '-')}.png`) });
            throw error;
        } finally {
            await tab.page.close();
        }
    });
