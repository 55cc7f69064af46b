import assert from 'node:assert/strict';
import { startTrip } from '../support/sample.js';
import { cluster, scenario } from '../support/scenario.js';
import { ODD_TEXT } from './keys.js';

const because = { Reason: 'agreed by phone' };

export function sagaCases() {
    scenario(
        'the keyboard alone finds the stuck saga and settles it with a reason',
        { role: 'operator' },
        async tab => {
            const { keyboard } = tab.page;
            await tab.sees('1 saga waits for a person');
            for (const target of [tab.link('trip-4711'), tab.button('Mark undone')]) {
                await tab.tabTo(target);
                await keyboard.press('Enter');
            }
            await tab.sees('undoing a step keeps failing');
            await keyboard.press('Enter'); // without a reason nothing is sent
            await keyboard.type(because.Reason);
            await keyboard.press('Enter');
            await tab.sees('trip-4711 is compensated');
            for (const line of ['undo attempt 1 failed', 'mark undone by Grace', because.Reason])
                await tab.sees(line, 'Time line');
        },
    );

    scenario('retry, pause, resume and signal', { role: 'operator' }, async tab => {
        await startTrip(cluster, 'retried', 'stuckForward');
        await tab.visit('sagas', { id: 'retried' });
        cluster.refusals.delete('retried/hotel/reserve');
        await tab.act('Retry', because);
        await tab.act('Pause', because);
        await tab.act('Resume', because);
        await tab.act('Send signal', { Value: '{"by":"Ada"}' });
        await tab.sees('retried is completed');
    });

    scenario('skip and cancel', { role: 'operator' }, async tab => {
        await startTrip(cluster, 'skipped', 'stuckForward');
        await tab.visit('sagas', { id: 'skipped' });
        await tab.act('Skip', { ...because, Output: '{"room":12}' });
        assert.deepEqual((await cluster.call('GET', '/v1/sagas/skipped')).steps[0].output, { room: 12 });
        await tab.act('Cancel and undo', because);
        await tab.sees('skipped is compensated');
    });

    scenario('close; odd ids, names and reasons stay text', { role: 'operator' }, async tab => {
        const id = 'i'.repeat(128);
        await startTrip(cluster, id, 'stuckBackward', ODD_TEXT + 'r'.repeat(10_000));
        for (const place of [['overview'], ['sagas'], ['sagas', { id }]]) {
            await tab.visit(...place);
            await tab.sees(ODD_TEXT);
            await tab.assertFits();
        }
        await tab.act('Close for good', { Reason: ODD_TEXT, 'Your name': ODD_TEXT });
        await tab.sees('is closed manually');
        await tab.sees(`close by ${ODD_TEXT}`, 'Time line');
    });

    scenario(
        'undone sagas have a list of their own, and pages go newest first and back',
        { role: 'reader' },
        async tab => {
            const step = { name: 'hotel', service: 'booking', action: 'reserve', compensation: 'release' };
            await cluster.call('PUT', '/v1/saga-definitions/night/1', { steps: [step] });
            const started = [];
            for (let index = 0; index < 104; index++) {
                const id = `night-${index}`;
                if (index % 50 === 1) cluster.refusals.set(`${id}/hotel/reserve`, [422, 'no rooms']);
                await cluster.call('POST', '/v1/sagas', { id, definition: 'night' });
                started.unshift(id);
            }
            for (const id of started) await cluster.call('GET', `/v1/sagas/${id}?wait=30s`);
            const ids = () => tab.page.locator('.saga-lists tbody a').allTextContents();

            await tab.visit('sagas', { definition: 'night' });
            await tab.follow('Undone');
            assert.deepEqual(await ids(), ['night-101', 'night-51', 'night-1']);
            for (const [link, first] of [
                ['Ended', 0],
                ['Next page', 50],
                ['Next page', 100],
                ['Previous page', 50],
                ['Previous page', 0],
            ]) {
                await tab.follow(link);
                assert.deepEqual(await ids(), started.slice(first, first + 50), `${link} to ${first}`);
            }
            assert.equal(await tab.page.getByText('can have newer sagas').count(), 0);
        },
    );

    scenario('a list in the order of 0.7.0 says that it is not newest first', { role: 'reader' }, async tab => {
        const { items } = await cluster.call('GET', '/v1/sagas?definition=process_order');
        const oldestFirst = items.toSorted((left, right) => left.startedAt.localeCompare(right.startedAt));
        await tab.page.route('**/v1/sagas?*', route => route.fulfill({ json: { items: oldestFirst } }));
        await tab.visit('sagas', { group: 'ended', cursor: 'second' });
        await tab.sees('any other page can have newer sagas');
    });

    scenario(
        'a saga shows its timer, its steps that were left out or failed, and its move',
        { role: 'reader' },
        async tab => {
            const step = { service: 'booking', action: 'reserve', compensation: 'release' };
            const steps = [
                { name: 'parcel', ...step, if: { path: '$.input.delivery', equals: 'parcel' } },
                {
                    name: 'mail',
                    service: 'booking',
                    action: 'reserve',
                    needsUndo: false,
                    optional: true,
                    retry: { forwardAttempts: 1 },
                },
                { name: 'pack', ...step, after: '1h' },
                { name: 'ship', ...step, waitFor: 'paid' },
            ];
            await cluster.call('PUT', '/v1/saga-definitions/timed/1', { steps });
            await cluster.call('PUT', '/v1/saga-definitions/timed/2', {
                steps: steps.with(2, { ...steps[2], waitFor: 'now' }),
            });
            cluster.refusals.set('timed-1/mail/reserve', [503, 'the mail server is down']);
            await cluster.call('POST', '/v1/sagas', {
                id: 'timed-1',
                definition: 'timed',
                version: 1,
                input: { delivery: 'mail' },
            });
            const row = name => tab.card('Steps').getByRole('row', { name }).waitFor();
            await tab.visit('sagas', { id: 'timed-1' });

            await row(/^pack not started .* waits until \d{4}-.* UTC/);
            await row(/^parcel left out .* it was never called/);
            await row(/^mail failed .* the saga went on/);
            await tab.sees('parcel: left out', 'Time line');
            await cluster.call('POST', '/v1/sagas/timed-1/move', { version: 2, reason: 'express', actor: 'Ada' });
            await row(/^pack not started .* waits for the signal now, at most until \d{4}-/);
            await tab.sees('moved to version 2 by', 'Time line');
            await tab.sees('timed, version 2', 'Details and input');

            await cluster.call('POST', '/v1/sagas/timed-1/cancel', { reason: 'not wanted' });
            await tab.sees('timed-1 is compensated');
            assert.equal(await tab.card('Steps').getByText('waits').count(), 0);
        },
    );

    scenario('an order shows its amount and its undo', { role: 'reader' }, async tab => {
        await tab.link('Sagas').click();
        await tab.link('Orders').click();
        await tab.link('o-2').click();
        await tab.sees('495.00', 'Order');
        await tab.sees('reserve_inventory: undo completed', 'Time line');
    });
}
