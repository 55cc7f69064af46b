import assert from 'node:assert/strict';
import { loseRegion } from '../support/sample.js';
import { cluster, scenario } from '../support/scenario.js';
import { ODD_TEXT } from './keys.js';

const row = (tab, card, name) => tab.card(card).getByRole('row', { name });
const homeOf = async keyspace => (await cluster.call('GET', `/v1/keyspaces/${keyspace}`)).regions.home;

/** The page is that of eu1. */
export function regionCases() {
    scenario(
        'regions show their lag and their readers, and an operator cannot fail over',
        { role: 'operator' },
        async tab => {
            await tab.sees(/3 nodes are up in 3 regions/);
            await tab.assertFits();
            await tab.link('Regions').click();
            await tab.sees(/All 3 regions respond, and no reader is more than .*s behind/);
            await row(tab, 'Who is behind whom', /^us behind ap [\d.]+\sm?s/).waitFor();
            await row(tab, 'Regions', /^ap responds ap1 receipts rides .* Not for receipts: no reader/).waitFor();
            await tab.assertFits();
            assert.equal(await tab.button(/^Fail over/).count(), 0);

            await tab.link('rides').click();
            await tab.sees('reader us1');
            await tab.link(/^Range \d+$/).click();
            await row(tab, 'Replicas', /^us1 .* reader us/).waitFor();
            assert.equal(await tab.button(/^Make leader/).count(), 0);
        },
    );

    scenario('a planned failover of one keyspace, with the keyboard alone', { role: 'admin' }, async tab => {
        await tab.visit('regions');
        await tab.tabTo(tab.button('Fail over us'));
        await tab.page.keyboard.press('Enter');
        await tab.tabTo(tab.page.getByRole('dialog').getByLabel('Keyspace'));
        await tab.page.keyboard.press('ArrowDown');
        await tab.tabTo(tab.button('Continue'));
        await tab.page.keyboard.press('Enter');
        await tab.sees('This moves tickets.');
        assert.equal(await homeOf('tickets'), 'us');
        await tab.tabTo(tab.page.getByRole('dialog').getByRole('button', { name: 'Fail over' }));
        await tab.page.keyboard.press('Enter');
        await row(tab, 'Regions', /^eu .* tickets/).waitFor();
        await row(tab, 'Moves of ranges', /^failover .*done/).waitFor();
    });

    scenario(
        'a silent region is red; a forced failover needs its timestamp, and lists what it lost',
        { role: 'admin', refused: /status of 50[34]/ },
        async tab => {
            await loseRegion(cluster, ODD_TEXT, 'booked for Ada');
            await tab.page.locator('.verdict.bad', { hasText: /^Region ap does not respond.*ranges are/ }).waitFor();
            await tab.link('Regions').click();
            await row(tab, 'Regions', /^ap silent/).waitFor();
            await tab.button('Fail over ap').click();
            await tab.page.getByLabel('New home').selectOption('us');
            await tab.submit();
            await tab.sees(/Every write to these ranges after .* UTC is lost/);
            await tab.sees('rides', 'What fails over');
            await tab.sees('receipts', 'Unavailable until ap is back');
            await tab.submit({ 'To accept the loss': 'yes' });
            await tab.sees('not the timestamp of this preview');
            assert.equal(await homeOf('rides'), 'ap');
            await tab.submit({ 'To accept the loss': await tab.page.locator('dialog label code').textContent() });
            await row(tab, 'Regions', /^us .* rides/).waitFor();

            await cluster.restart('ap1');
            await tab.card('Lost writes').getByLabel('Keyspace').selectOption('rides');
            await tab.button('List').click();
            await row(tab, 'Lost writes', `${ODD_TEXT} booked for Ada`).waitFor();
            await tab.assertFits();
        },
    );

    scenario(
        'a region that is cut off says so, and shows what it knows',
        { role: 'admin', refused: /status of 50[34]/ },
        async tab => {
            await Promise.all(['us1', 'ap1'].map(name => cluster.kill(name)));
            await tab.page.locator('.verdict.bad', { hasText: 'Region eu reaches no other region' }).waitFor();
            await row(tab, 'Nodes', /^eu1 up/).waitFor();
            await tab.link('Regions').click();
            await row(tab, 'Regions', /^us silent/).waitFor();
            await row(tab, 'Who is behind whom', /^us behind eu unknown/).waitFor();
            await tab.sees('no failover can begin');
            assert.equal(await tab.button(/^Fail over/).count(), 0);
            await tab.visit('sagas');
            await tab.sees('Only the sagas of region eu');
        },
    );
}
