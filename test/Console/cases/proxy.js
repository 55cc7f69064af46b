import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { Tab } from '../support/browser.js';
import { behindNginx } from '../support/nginx.js';
import { browser, cluster, scenario } from '../support/scenario.js';

const KEYS = ['twitter', '/twitter', 'u/https://a.example/x', 'u/a/../b'];
/** What most people write. nginx then decodes and normalizes paths, and leaves redirects as they are. */
const PLAIN = { '$db_target;': '/;', 'proxy_redirect / /db/;': '' };

const proxied = (title, changes, run) =>
    scenario(`behind nginx, ${title}`, { role: 'reader' }, () => behindNginx(cluster.url, changes, run));

const curl = (...words) =>
    execFileSync('curl', ['-fsSi', '--noproxy', '*', '--oauth2-bearer', cluster.admin, ...words], { encoding: 'utf8' });

const verb = (url, words, input) =>
    execFileSync(process.env.GRAINDB_PROGRAM, [...words, '--timeout', '60s', '--endpoint', url], {
        input,
        stdio: 'pipe',
        env: { ...process.env, GRAINDB_KEY: cluster.admin },
    });

const stored = async key => (await cluster.read('default', key)).text();

export function proxyCases() {
    proxied('the client writes the key that it was given', PLAIN, async url => {
        for (const key of KEYS) verb(url, ['put', key, key]);
        assert.deepEqual(await Promise.all(KEYS.map(stored)), KEYS);
        assert.throws(() => verb(url, ['put', 'k', 'v', '--keyspace', 'default/x']), /default%/);
    });

    proxied('the console, the dashboard and the reference stay below the prefix', PLAIN, async url => {
        const tab = await Tab.open(browser, url, cluster.admin);
        await tab.visit('ring');
        await tab.sees('node2');
        assert.deepEqual(tab.complaints, []);
        await tab.page.goto(`${url}/console/`);
        assert.ok(tab.page.url().startsWith(`${url}/console`));
        await tab.page.locator('.brand').waitFor();

        await tab.page.setExtraHTTPHeaders({ Authorization: `Bearer ${cluster.admin}` });
        await tab.page.goto(`${url}/`);
        await tab.sees(`${url}/v1/kv/default/greeting`);
        await tab.link('Dashboard').click();
        await tab.sees('Total Activations');
        await tab.page.goto(`${url}/docs`);
        await tab.sees(url);
        await tab.page.close();
    });

    proxied("the manual's block carries keys, conditions, transactions and imports", {}, async url => {
        for (const key of [...KEYS, 'ü'.repeat(2048)]) {
            curl('-X', 'PUT', '-d', `curl ${key}`, `${url}/v1/kv/default/${encodeURIComponent(key)}`);
            assert.equal(await stored(key), `curl ${key}`);
        }

        const zipped = `${url}/v1/kv/default/zipped`;
        await cluster.put('default', 'zipped', JSON.stringify('x'.repeat(100)), 'application/json');
        const [, tag] = curl('--compressed', zipped).match(/^ETag: (W\/\S+)/m);
        curl('-X', 'PUT', '-d', 'second', '-H', `If-Match: ${tag}`, zipped);
        assert.equal(await stored('zipped'), 'second');

        const [, transaction] = curl('-X', 'POST', `${url}/v1/txn`).match(/^Location: (\S+)/m);
        curl('-X', 'POST', `${new URL(transaction, url)}/commit`);

        const value = 'x'.repeat(1500);
        const rows = Array.from({ length: 1000 }, (_, row) => JSON.stringify({ key: `imported/${row}`, value }));
        verb(url, ['import', '-'], rows.join('\n'));
        assert.equal(await stored('imported/999'), value);
    });
}
