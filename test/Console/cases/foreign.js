// A page of another origin, beside a server without API keys.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { launch } from '../support/browser.js';
import { Cluster, listen } from '../support/cluster.js';

export function foreignCases() {
    let cluster, browser, site;
    after(async () => {
        site?.close();
        await browser?.close();
        await cluster?.stop();
    });

    test('a foreign page cannot write or erase, and a page of the server can write', async () => {
        cluster = new Cluster();
        await cluster.startWithoutKeys();
        browser = await launch();
        const key = `${cluster.url}/v1/kv/default/apple`;
        const page = await browser.newPage();
        await page.goto(`${cluster.url}/console`);
        assert.equal(
            await page.evaluate(async key => (await fetch(key, { method: 'PUT', body: '1' })).status, key),
            201,
        );
        const erase = `${cluster.url}/v1/delete/default?all=true`;
        site = await listen((_, response) =>
            response
                .writeHead(200, { 'Content-Type': 'text/html' })
                .end(`<form method="post" action="${erase}"><button>Win</button></form>`),
        );

        for (const host of ['localhost', '127.0.0.1']) {
            await page.goto(`http://${host}:${site.address().port}`);
            await page.evaluate(async url => {
                const writes = [{ delete: { keyspace: 'default', key: 'apple' } }];
                const body = new Blob([JSON.stringify({ writes })]);
                await fetch(`${url}/v1/transact`, { method: 'POST', mode: 'no-cors', body });
            }, cluster.url);
            assert.equal((await fetch(key)).status, 200);

            const submitted = page.waitForResponse(/\/v1\/delete\//);
            await page.getByRole('button').click();
            assert.equal((await submitted).status(), 403);
            assert.equal(await (await fetch(key)).text(), '1');
        }
    });
}
