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

    scenario('an order shows its amount and its undo', { role: 'reader' }, async tab => {
        await tab.link('Sagas').click();
        await tab.link('Orders').click();
        await tab.link('o-2').click();
        await tab.sees('495.00', 'Order');
        await tab.sees('reserve_inventory: undo completed', 'Time line');
    });
}
