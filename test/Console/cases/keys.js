import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { MAX_VALUE_BYTES, until } from '../support/cluster.js';
import { JSON_TYPE } from '../support/sample.js';
import { cluster, scenario } from '../support/scenario.js';

export const ODD_TEXT = '<em>"a" & b<em> שלום مرحبا';

const stored = async (keyspace, key) => (await cluster.read(keyspace, key)).text();
const children = tab => tab.card('Browse').getByRole('listitem').allTextContents();

export function keyCases() {
    scenario('the tree jumps over a large folder, and its pages miss no key', { role: 'reader' }, async tab => {
        await tab.visit('keys', { keyspace: 'shop' });
        assert.deepEqual(await children(tab), ['banner', 'customers/', 'invoices/', 'prices/', 'stock/']);
        for (const [keyspace, prefix, expected] of [
            ['shop', 'invoices/', 500],
            ['scratch', 'job-', 150],
        ]) {
            await tab.visit('keys', { keyspace, prefix });
            const found = await children(tab);
            while (await tab.link('Next page').count()) {
                await tab.visit('keys', (await tab.link('Next page').getAttribute('href')).split('?')[1]);
                found.push(...(await children(tab)));
            }
            assert.deepEqual([found.length, new Set(found).size], [expected, expected]);
        }
    });

    scenario('a filter finds keys by their values, and an index shows its lag', { role: 'reader' }, async tab => {
        const index = '/v1/keyspaces/shop/indexes/by-price';
        await cluster.call('PUT', index, { prefix: 'prices/', fields: [{ path: '$.price' }, { path: '$.<em>' }] });
        await until(async () => (await cluster.call('GET', index)).state === 'ready');
        await tab.visit('keys', { keyspace: 'shop', prefix: 'prices/' });
        await tab.sees('$.price, $.<em>', 'Indexes');
        await tab.sees('ready', 'Indexes');
        await tab.page.getByLabel('Filter').fill('$.price = "990.00" and $.none != "a and b"');
        await tab.page.getByLabel('Filter').press('Enter');
        await tab.sees('read 1 value by the index by-price', 'Matches');
        await tab.link('prices/apple').click();
        await tab.sees('"price": "990.00"', 'Value');
        await cluster.call('DELETE', index);
    });

    scenario('a search leads to a value, its versions and its past', { role: 'reader' }, async tab => {
        await tab.visit('keys', { keyspace: 'shop' });
        await tab.page.getByLabel('Key or prefix').fill('prices/a');
        await tab.button('Search by prefix').click();
        await tab.link('apple').click();
        await tab.sees('"price": "990.00"', 'Value');
        await tab.card('Versions').getByRole('link').nth(2).click();
        await tab.sees('"price": "9.50"', 'Value');
        await tab.page.getByLabel('As of').fill(await tab.card('Versions').getByRole('link').nth(1).textContent());
        await tab.button('Open key').click();
        await tab.sees('"price": "9.90"', 'Value');
    });

    scenario('the versions show bytes as hex, and invisible characters as escapes', { role: 'reader' }, async tab => {
        for (const value of [[0, 0, 0, 1], [0, 0, 0, 2], [0xff, 1], 'a  b', 'a\nb ', ''])
            await cluster.put('default', 'versioned', Buffer.from(value), 'application/octet-stream');
        await tab.visit('keys', { key: 'versioned' });
        assert.deepEqual(
            (await tab.card('Versions').locator('li > div > :is(code, .muted)').allInnerTexts()).map(text =>
                text.trim(),
            ),
            [
                'empty',
                'a\\nb\\u0020',
                'a  b',
                ...['2\u00a0B as hex:', 'ff 01'],
                ...['4\u00a0B as hex:', '00 00 00 02'],
                ...['4\u00a0B as hex:', '00 00 00 01'],
            ],
        );
    });

    scenario('the versions name their writers', { role: 'reader' }, async tab => {
        const gone = await cluster.createKey('writer');
        await cluster.putAs(gone, 'default', 'signed', 1);
        await cluster.call('DELETE', `/v1/admin/keys/${gone.id}`);
        const named = await cluster.createKey('writer', { name: ODD_TEXT });
        await cluster.putAs(named, 'default', 'signed', 2);
        await tab.visit('keys', { key: 'signed' });
        assert.deepEqual(await tab.card('Versions').locator('li .note').allTextContents(), [
            `by ${ODD_TEXT}, API key ${named.id}`,
            `by the revoked API key ${gone.id}`,
        ]);
    });

    scenario('siblings name their nodes, and are fetched again only after a change', { role: 'reader' }, async tab => {
        for (const value of ['tea', 'jam']) await cluster.put('carts', 'eve', value);
        const methods = [];
        tab.page.on('request', request => request.url().includes('/v1/kv/carts') && methods.push(request.method()));
        await tab.visit('keys', { keyspace: 'carts', key: 'eve' });
        await tab.sees(/^node\d$/, 'Value');
        await until(() => methods.length >= 3);
        assert.deepEqual(methods.slice(0, 3), ['GET', 'HEAD', 'HEAD']);
        await cluster.put('carts', 'eve', 'rye');
        await tab.sees('3 siblings');
    });

    scenario(
        'create, edit and delete; an edit does not overwrite what it has not seen',
        { role: 'writer', refused: /status of (404|412)/ },
        async tab => {
            await tab.visit('keys', { key: 'note' });
            await tab.act('Create', { Value: 'first' });
            await tab.button('Edit').click();
            await cluster.put('default', 'note', 'theirs\r\n', 'text/plain', '&ttl=1h');
            await tab.sees('theirs');
            await tab.submit({ Value: 'mine' });
            await tab.sees(/Somebody has changed the key.*Nothing was changed/);
            await tab.button('Back').click();
            await tab.act('Edit', { Value: 'both\nlines' });
            assert.equal(await stored('default', 'note'), 'both\r\nlines');
            assert.ok((await cluster.read('default', 'note')).headers.has('GrainDb-Expires-At'));
            await tab.sees('both', 'Value');
            await tab.act('Delete');
            await tab.sees('deleted', 'Versions');
        },
    );

    scenario('an edit keeps the expiry although the clock of the browser is wrong', { role: 'writer' }, async tab => {
        const HOUR = 3_600_000;
        const expiry = async () => (await cluster.read('default', 'lease')).headers.get('GrainDb-Expires-At');
        await cluster.put('default', 'lease', 'old', 'text/plain', '&ttl=2h');
        const before = await expiry();
        await tab.visit('keys', { key: 'lease' });
        await tab.page.clock.setFixedTime(Date.now() + 24 * HOUR);
        await tab.page.reload();
        await tab.act('Edit', { Value: 'new' });
        assert.equal(await stored('default', 'lease'), 'new');
        assert.equal(await expiry(), before);
    });

    scenario('a key shows its lease, and offers no edit, which would take it out', { role: 'writer' }, async tab => {
        const { id } = await cluster.call('POST', '/v1/leases', { ttl: '1h' });
        await cluster.put('default', 'worker', 'alive', 'text/plain', `&lease=${id}`);
        const digest = (await cluster.read('default', 'worker')).headers.get('GrainDb-Lease-Digest');
        await tab.visit('keys', { key: 'worker' });
        await tab.sees(digest, 'Value');
        await tab.sees('unless it is renewed', 'Value');
        await tab.sees('Only the holder of its lease can edit this key', 'Value');
        assert.equal(await tab.button('Edit').count(), 0);
    });

    scenario(
        'the pages of leases miss none, and an operator ends one',
        { role: 'operator', refused: /status of 410/ },
        async tab => {
            const [{ id }] = await Promise.all(
                Array.from({ length: 26 }, () => cluster.call('POST', '/v1/leases', { ttl: '1h' })),
            );
            await cluster.put('default', ODD_TEXT, 'held', 'text/plain', `&lease=${id}`);
            const digest = (await cluster.read('default', ODD_TEXT)).headers.get('GrainDb-Lease-Digest');
            const digests = () => tab.card('Living leases').locator('code').allTextContents();
            await tab.visit('leases');
            const found = await digests();
            do {
                await tab.visit('leases', (await tab.link('Next page').getAttribute('href')).split('?')[1]);
                found.push(...(await digests()));
            } while (await tab.link('Next page').count());
            assert.deepEqual(
                found,
                (await cluster.call('GET', '/v1/admin/leases')).leases.map(lease => lease.digest),
            );

            await tab.visit('keys', { key: ODD_TEXT });
            await tab.link(digest).click();
            await tab.sees(ODD_TEXT, 'Lease');
            await tab.page.getByRole('row', { name: /60\smin \d\d\smin/ }).waitFor();
            assert.ok(!(await tab.page.content()).includes(id));
            await tab.act(`End ${digest}`);
            await tab.sees('This lease has ended.');
            assert.equal((await cluster.read('default', ODD_TEXT)).status, 404);
        },
    );

    scenario('JSON of .NET is readable in every view, and an edit keeps its bytes', { role: 'writer' }, async tab => {
        const json = String.raw`{"name":"J\u00FCrgen \uD83D\uDE00 \u003Cem\u003E\u202E"}`;
        const shown = 'Jürgen 😀 <em>\\u202E';
        for (const keyspace of ['default', 'carts']) await cluster.put(keyspace, 'de', json, JSON_TYPE);
        await cluster.put('carts', 'de', json, 'text/plain');
        await tab.visit('keys', { key: 'de' });
        for (const card of ['Value', 'Versions']) await tab.sees(shown, card);
        await tab.act('Edit');
        assert.equal(await stored('default', 'de'), json);

        await tab.visit('keys', { keyspace: 'carts', key: 'de' });
        for (const sibling of [shown, json]) await tab.sees(sibling, 'Value');

        await cluster.fetch('POST', '/v1/sagas', `{"id":"trip-de","definition":"trip","input":${json}}`, JSON_TYPE);
        await tab.visit('sagas', { id: 'trip-de' });
        await tab.sees(shown);
        await tab.card('Time line').locator('summary').first().click();
        await tab.sees(shown, 'Time line');
    });

    scenario('a sibling is kept with all its digits, and a counter shows its value', { role: 'writer' }, async tab => {
        const values = ['{"id": 9007199254740993}', '{"id": 9007199254740995}'];
        for (const value of values) await cluster.put('carts', 'bob', value, JSON_TYPE);
        await tab.visit('keys', { keyspace: 'carts', key: 'bob' });
        await tab.page.getByRole('article').filter({ hasText: '9007199254740995' }).getByText('Keep this one').click();
        await tab.submit();
        await tab.button('Edit').waitFor();
        assert.equal(await stored('carts', 'bob'), values[1]);

        await cluster.call('PUT', '/v1/keyspaces/hits', {
            family: 'eventual',
            conflict: 'crdt:counter',
            partitions: 1,
        });
        await cluster.call('POST', '/v1/crdt/hits/home', { increment: 4242 });
        await tab.visit('keys', { keyspace: 'hits', key: 'home' });
        await tab.sees('4242', 'Value');
    });

    scenario(
        'markup, right-to-left text, long text and bytes stay what they are',
        { role: 'writer', name: ODD_TEXT + 'n'.repeat(70) },
        async tab => {
            const long = ODD_TEXT + 'w'.repeat(10_000);
            for (const [index, [key, name]] of [
                [ODD_TEXT],
                ['k'.repeat(4000)],
                ['..'],
                ['a+b %41?#&'],
                ['\u202eab', '\\xe2\\x80\\xaeab'],
                [[0, 255], '\\x00\\xff'],
            ].entries()) {
                const prefix = `odd${index}/`;
                await cluster.put('default', Buffer.concat([Buffer.from(prefix), Buffer.from(key)]), long, 'text/html');
                await tab.visit('keys', { prefix });
                await tab.card('Browse').getByRole('listitem').click();
                await tab.sees(ODD_TEXT, 'Versions');
                assert.deepEqual(await tab.card('Value').locator('h2, pre').allTextContents(), [
                    prefix + (name ?? key),
                    long,
                ]);
                assert.equal(await tab.page.locator('em').count(), 0);
                await tab.assertFits();
            }
            await cluster.put('default', 'bytes', Buffer.from([0, 255, 65]), 'application/octet-stream');
            await tab.visit('keys', { key: 'bytes' });
            await tab.sees('00 ff 41', 'Value');
            await tab.act('Edit', { 'Value as hex': 'fe 01' });
            await tab.sees('fe 01', 'Value');
        },
    );

    scenario('a value of 16 MiB is cut, cannot be edited, and downloads whole', { role: 'writer' }, async tab => {
        await cluster.put('scratch', 'large', '€'.repeat(MAX_VALUE_BYTES / 3) + '.');
        await tab.visit('keys', { keyspace: 'scratch', key: 'large' });
        await tab.sees('The first 64 KiB of 16 MiB');
        assert.equal(await tab.button('Edit').count(), 0);
        const [file] = await Promise.all([tab.page.waitForEvent('download'), tab.button('Download').click()]);
        assert.equal(statSync(await file.path()).size, MAX_VALUE_BYTES);
        await tab.link('Load the versions of this large value').click();
        await tab.sees('€€€', 'Versions');
    });
}
