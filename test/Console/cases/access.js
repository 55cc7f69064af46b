import assert from 'node:assert/strict';
import { cluster, scenario } from '../support/scenario.js';

const PLACES = [
    ['overview'],
    ['ring', { key: 'x' }],
    ['ranges'],
    ['ranges', { id: 7 }],
    ['keys', { keyspace: 'shop', key: 'prices/apple' }],
    ['keys', { keyspace: 'carts', key: 'ada' }],
    ['leases'],
    ['sagas'],
    ['sagas', { id: 'trip-4711' }],
    ['sagas', { id: 'trip-4712' }],
    ['regions'],
];
const READING = ['Locate', 'Open', 'Filter', 'Search', 'Open key', 'Search by prefix', 'Download'];
const WRITING = [...READING, 'Edit', 'Delete', 'Keep this one', 'Edit and keep', 'Cancel and undo', 'Send signal'];
const OPERATING = [
    ...WRITING,
    'Drain',
    'Plan a change',
    'Make leader',
    'End',
    'Pause',
    'Close for good',
    'Retry',
    'Mark undone',
];
const BUTTONS = { reader: READING, writer: WRITING, operator: OPERATING, admin: OPERATING };

export function accessCases() {
    for (const [role, expected] of Object.entries(BUTTONS)) {
        scenario(`every page fits, and has exactly the buttons of the role ${role}`, { role }, async tab => {
            const found = [];
            for (const place of PLACES) {
                await tab.visit(...place);
                await tab.assertFits();
                found.push(...(await tab.page.locator('main button').allTextContents()));
            }
            assert.deepEqual(new Set(found), new Set(expected));
            assert.equal(await tab.link('Orleans dashboard').count(), expected === OPERATING ? 1 : 0);
        });
    }

    scenario('the console links the start page, the reference and the dashboard', { role: 'operator' }, async tab => {
        for (const [link, text] of [
            ['Start page', /Open the console/],
            ['API reference', /scalar/i],
            ['Orleans dashboard', /Orleans Dashboard/i],
        ]) {
            const href = await tab.link(link).evaluate(element => element.href);
            assert.match(await (await cluster.fetch('GET', href.slice(cluster.url.length))).text(), text);
        }
    });

    scenario(
        'a key with scopes sees only its keys',
        { role: 'reader', keyspaces: [{ name: 'shop', prefix: 'prices/' }] },
        async tab => {
            assert.deepEqual(await tab.page.locator('header a').allTextContents(), ['Keys']);
            await tab.link('prices/').click();
            await tab.link('apple').click();
            await tab.sees('9.50', 'Versions');
        },
    );

    scenario('a key for monitoring is told which role the console needs', { role: 'reader' }, async tab => {
        const { key } = await cluster.call('POST', '/v1/admin/keys', { name: 'prometheus', role: 'monitor' });
        await tab.button('Sign out').click();
        await tab.signIn(key);
        await tab.sees('The console needs an API key with the role reader.');
        assert.deepEqual(await tab.page.locator('header a').allTextContents(), []);
    });

    scenario(
        'a key outlasts a reload, but no sign-out or revocation',
        { role: 'reader', refused: /status of 401|net::ERR/ },
        async (tab, { id, key }) => {
            await tab.page.reload();
            await tab.button('Sign out').click();
            await tab.page.reload();
            await tab.signIn('wrong');
            await tab.sees('The API key is wrong');
            await tab.signIn(key);
            await tab.sees('3 of 3');
            await cluster.call('DELETE', `/v1/admin/keys/${id}`);
            await tab.button('Sign in').waitFor();
        },
    );
}
