import assert from 'node:assert/strict';
import { MAX_VALUE_BYTES, until } from '../support/cluster.js';
import { JSON_TYPE, loadIssues } from '../support/sample.js';
import { cluster, scenario } from '../support/scenario.js';
import { ODD_TEXT } from './keys.js';

/** The texts of all cells as they are drawn, with the header as the first row. */
const cellsOf = tab =>
    tab
        .card('Values')
        .getByRole('row')
        .evaluateAll(rows => rows.map(row => [...row.cells].map(cell => cell.innerText)));

const putJson = (key, value) => cluster.put('default', key, JSON.stringify(value), JSON_TYPE);

/** Collects the keys of the reads of single keys. */
function recordReads(tab) {
    const keys = [];
    tab.page.on('request', request => {
        const { pathname, searchParams } = new URL(request.url());
        if (pathname.startsWith('/v1/kv/') && searchParams.has('key64'))
            keys.push(Buffer.from(searchParams.get('key64'), 'base64url').toString());
    });
    return keys;
}

async function follow(tab, link) {
    await tab.visit('keys', (await link.getAttribute('href')).split('?')[1]);
}

export function tableCases() {
    scenario('the table follows the pages and the filter, and a row opens its key', { role: 'reader' }, async tab => {
        const next = tab.card('Values').getByRole('link', { name: 'Next page' });
        await loadIssues(cluster, 'issues/', 120);
        await tab.visit('keys', { prefix: 'issues/' });
        const first = await cellsOf(tab);
        assert.deepEqual(first.slice(0, 3), [
            ['Key', 'title', 'status', 'assignee', 'votes', 'labels', 'created'],
            ['0001', 'Login fails with a plus in the address', 'closed', 'ada', '0', '["bug"]', '2027-01-04'],
            ['0002', 'Export the list as CSV', 'open', 'grace', '37', '["idea","ui"]', '2027-01-05'],
        ]);
        await tab.sees('Open a key to see 1 further member.', 'Values');
        await tab.assertFits();
        await follow(tab, next);
        const second = await cellsOf(tab);
        assert.deepEqual([first.length, second.length, second[1][0], second[1][4]], [101, 21, '0101', '100']);

        await tab.visit('keys', { prefix: 'issues/', where: '$.status = "open"' });
        const open = (await cellsOf(tab)).slice(1);
        await follow(tab, next);
        const rest = (await cellsOf(tab)).slice(1);
        assert.deepEqual([open.length, new Set([...open, ...rest].map(([key]) => key)).size], [50, 80]);
        assert.deepEqual(new Set([...open, ...rest].map(row => row[2])), new Set(['open']));

        await tab.card('Values').getByRole('cell', { name: rest[0][6] }).click();
        await tab.sees(rest[0][0], 'Value');
        await tab.sees(`"created": "${rest[0][6]}"`, 'Value');
        await follow(tab, tab.link('Back to the table'));
        assert.deepEqual((await cellsOf(tab)).slice(1), rest);
        await tab.tabTo(tab.card('Values').getByRole('link').nth(1));
        await tab.page.keyboard.press('Enter');
        await tab.sees(rest[1][0], 'Value');
    });

    scenario('the table shows markup, long text and mixed values as text', { role: 'reader' }, async tab => {
        const markup = '<img src=x onerror=alert(1)></td><script>alert(2)</script>';
        await putJson('mixed/a', { [markup]: markup, text: ODD_TEXT, n: null });
        await cluster.put('default', 'mixed/b', '{"n": 9007199254740993.10, "text": "\\u00FC\\u202E"}', JSON_TYPE);
        await putJson('mixed/c', { text: 'w'.repeat(5000), n: '', ['__proto__']: { a: [markup] } });
        await putJson('mixed/d', [1, markup]);
        await putJson('mixed/e', {});
        await cluster.put('default', 'mixed/f', markup, 'text/html');
        await cluster.put('default', 'mixed/g', '{"text":"plain"}', 'text/plain');
        await cluster.put('default', 'mixed/h', '{"text": broken', JSON_TYPE);
        await cluster.put('default', 'mixed/i', Buffer.from([0, 255]), 'application/octet-stream');
        await cluster.put('default', 'mixed/j', '');
        await putJson('mixed/k/below', { deeper: 1 });
        await putJson(`mixed/l${'<em>'.repeat(500)}`, { n: true });
        await tab.visit('keys', { prefix: 'mixed/' });

        assert.deepEqual(await cellsOf(tab), [
            ['Key', markup, 'text', 'n', '__proto__'],
            ['a', markup, ODD_TEXT, 'null', ''],
            ['b', '', 'ü\\u202E', '9007199254740993.10', ''],
            ['c', '', `${'w'.repeat(120)}…`, '""', `{"a":["${markup}"]}`],
            ['d', `[1,"${markup}"]`],
            ['e', '{}'],
            ['f', markup],
            ['g', '{"text":"plain"}'],
            ['h', '{"text": broken'],
            ['i', '2\u00a0B as hex: 00 ff'],
            ['j', 'empty'],
            [`l${'<em>'.repeat(500)}`.slice(0, 120) + '…', '', '', 'true', ''],
        ]);
        assert.equal(await tab.page.locator('main :is(em, img, script)').count(), 0);
        await tab.assertFits();
    });

    scenario('what differs looks different, and words and emoji stay whole', { role: 'reader' }, async tab => {
        const [persian, emoji] = ['\u0645\u06cc\u200c\u0631\u0648\u0645', '\u2764\ufe0f 👩\u200d💻'];
        await putJson('spaces/with space', { 'a  b': 'a b', n: 1, word: persian });
        await putJson('spaces/with  space', { 'a  b': 'a  b', n: '1', word: emoji });
        await putJson('spaces/with\u00a0space', { 'a  b': 'a b ', n: 'a\\nb', word: 'a\u200cb' });
        await cluster.put('default', `spaces/${persian}`, 'one  two\nthree');
        await tab.visit('keys', { prefix: 'spaces/' });

        const cells = await cellsOf(tab);
        assert.deepEqual(cells, [
            ['Key', 'a  b', 'n', 'word'],
            ['with  space', 'a  b', '"1"', emoji],
            ['with space', 'a b', '1', persian],
            ['with\\xc2\\xa0space', '"a b "', '"a\\\\nb"', 'a\\u200Cb'],
            [persian, 'one  two\\nthree'],
        ]);
        assert.deepEqual(
            await tab.card('Browse').getByRole('listitem').allInnerTexts(),
            cells.slice(1).map(([key]) => key),
        );
    });

    scenario('Back returns to the place in a table, in its list and in the window', { role: 'reader' }, async tab => {
        const offsets = () =>
            tab.page.locator('html, .tree, .sideways').evaluateAll(all => all.map(box => box.scrollTop));
        await loadIssues(cluster, 'scrolled/', 100);
        await tab.page.setViewportSize({ width: 1600, height: 500 });
        await tab.visit('keys', { prefix: 'scrolled/' });
        await tab.page
            .locator('html, .tree, .sideways')
            .evaluateAll(all => all.forEach((box, index) => box.scrollTo(0, [150, 900, 2000][index])));
        const row = tab.card('Values').getByRole('link', { name: '0066' });
        await row.scrollIntoViewIfNeeded();
        const before = await offsets();
        assert.ok(
            before.every(offset => offset > 0),
            `${before}`,
        );

        await tab.navigate(() => row.click());
        await tab.navigate(() => tab.page.goBack());
        assert.deepEqual(await offsets(), before);
        await tab.navigate(() => row.click());
        await tab.follow('Back to the table');
        assert.deepEqual(await offsets(), [0, ...before.slice(1)]);
    });

    scenario('the table reads the beginnings of huge values, and not all of them', { role: 'reader' }, async tab => {
        const filler = 'x'.repeat(MAX_VALUE_BYTES / 4);
        await putJson('huge/0', { id: 0, filler: '', last: 'small' });
        for (let id = 1; id <= 9; id++) await putJson(`huge/${id}`, { id, filler, last: 'unseen' });
        const reads = recordReads(tab);
        await tab.page.evaluate(() => {
            const { prototype } = globalThis.ReadableStreamDefaultReader;
            const { read } = prototype;
            globalThis.bytesRead = 0;
            prototype.read = async function () {
                const chunk = await read.call(this);
                globalThis.bytesRead += chunk.value?.length ?? 0;
                return chunk;
            };
        });
        await tab.visit('keys', { prefix: 'huge/' });

        const cells = await cellsOf(tab);
        assert.deepEqual(cells[2], ['1', '1', `${'x'.repeat(120)}…`, '…']);
        assert.deepEqual(cells.slice(-2), [
            ['8', 'not loaded'],
            ['9', 'not loaded'],
        ]);
        assert.equal(reads.length, 8);
        // A chunk can be far longer than the beginning that was wanted.
        const bytesRead = await tab.page.evaluate(() => globalThis.bytesRead);
        assert.ok(bytesRead > 0 && bytesRead < (7 * filler.length * 3) / 4, `${bytesRead} bytes were read`);
        await tab.sees('It has stopped after values of 28 MiB', 'Values');
    });

    scenario('the table reads only the values that change, and can show the past', { role: 'reader' }, async tab => {
        await putJson('live/a', { n: 'one' });
        await putJson('live/b', { n: 'two' });
        const { version } = (await cluster.call('GET', '/v1/kv/default?prefix=live/b')).items[0];
        const reads = recordReads(tab);
        await tab.visit('keys', { prefix: 'live/' });
        await putJson('live/b', { n: 'three' });
        await tab.sees('three', 'Values');
        assert.deepEqual(reads.toSorted(), ['live/a', 'live/b', 'live/b']);

        await tab.visit('keys', { prefix: 'live/', asOf: version });
        assert.deepEqual((await cellsOf(tab)).slice(1), [
            ['a', 'one'],
            ['b', 'two'],
        ]);
        await tab.sees('the past', 'Values');
        await tab.follow('Show the present');
        await tab.sees('three', 'Values');
        assert.equal(await tab.page.getByText('the past').count(), 0);
        await tab.visit('keys', { keyspace: 'scratch', prefix: 'job-14' });
        await until(async () => (await cellsOf(tab)).length > 1);
        assert.deepEqual((await cellsOf(tab)).slice(0, 2), [
            ['Key', 'Value'],
            ['job-14', '1'],
        ]);
    });

    scenario(
        'the table explains a read that fails, and goes on by itself',
        { role: 'reader', refused: /status of 503/ },
        async tab => {
            await putJson('refused/a', { n: 'one' });
            const isRead = url => url.searchParams.has('key64');
            await tab.page.route(isRead, route => route.fulfill({ status: 503, json: { detail: 'No quorum.' } }));
            await tab.visit('keys', { prefix: 'refused/' });
            await tab.sees('No quorum.', 'Values');
            await tab.sees('not loaded', 'Values');
            await tab.page.unroute(isRead);
            await tab.sees('one', 'Values');
        },
    );

    scenario(
        'the table waits for Retry-After, and then reads more slowly without an error',
        { role: 'reader', refused: /status of 429/ },
        async tab => {
            for (const name of 'abcdef') await putJson(`limited/${name}`, { n: `value ${name}` });
            const times = [];
            const refusal = { status: 429, headers: { 'Retry-After': '7' }, json: { detail: 'Too many reads.' } };
            await tab.page.route(
                url => url.searchParams.has('key64'),
                route => (times.push(performance.now()) <= 4 ? route.fulfill(refusal) : route.fallback()),
            );
            await tab.visit('keys', { prefix: 'limited/' });
            await tab.sees('the other values follow slowly', 'Values');
            assert.equal(await tab.page.getByText('Too many reads.').count(), 0);
            await tab.sees('value f', 'Values');

            // Only least times, which a slow machine cannot break.
            assert.equal(times.length, 10);
            assert.ok(times[4] - times[3] >= 7000 && times[9] - times[3] >= 7000 + 5 * 250, `reads at ${times}`);
        },
    );
}
