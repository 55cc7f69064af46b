// Nothing old may look new. The last case of cluster.js kills the real node; here only its requests fail.
import assert from 'node:assert/strict';
import { scenario } from '../support/scenario.js';

const FAILURES = {
    'the node': route => route.abort('connectionrefused'),
    'its proxy': route => route.fulfill({ status: 502, contentType: 'text/html', body: 'Bad Gateway' }),
};

const isData = url => /^\/(v1|metrics)/.test(url.pathname);

export function silenceCases() {
    for (const [who, fail] of Object.entries(FAILURES)) {
        scenario(
            `when ${who} fails one request, no figure and no list stays`,
            { role: 'reader', refused: /net::ERR|status of 502/ },
            async tab => {
                for (const [page, figures] of [
                    ['overview', '.tile strong:not(:text-is("unknown")), td'],
                    ['sagas', 'td'],
                ]) {
                    await tab.visit(page);
                    await tab
                        .link('trip-4712')
                        .or(tab.link(/^Stuck sagas \d/))
                        .first()
                        .waitFor();
                    // The lists of sagas get no response, so they cannot learn of the failure by themselves.
                    await tab.page.route(isData, route => route.request().url().includes('/sagas') || fail(route));
                    await tab.sees(/The node at .* does not respond/);
                    assert.deepEqual(await tab.page.locator(figures).allTextContents(), []);
                    assert.equal(await tab.page.locator('.freshness').textContent(), '');
                    await tab.page.unroute(isData);
                }
            },
        );
    }

    scenario('the result of a filter keeps its time until it is read again', { role: 'reader' }, async tab => {
        const times = () => tab.page.getByText(/^(Updated|Snapshot of) /).allTextContents();
        const poll = () => tab.page.waitForResponse('**/v1/keyspaces');
        await tab.visit('keys', { keyspace: 'shop', prefix: 'prices/', where: '$.currency = "EUR"' });
        await poll();
        await poll();
        const before = await times();
        await poll();
        await poll();
        assert.deepEqual([before.length, await times()], [2, before]);
        await tab.button('Refresh').click();
        await tab
            .card('Matches')
            .getByText(/^Snapshot of/)
            .filter({ hasNotText: before[1] })
            .waitFor();
    });
}
