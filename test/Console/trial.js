// Runs a cluster with data, a dead node, a wrong value and a stuck saga, for somebody who tries the console. It ends
// with Ctrl-C, or after an hour.
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { Cluster } from './support/cluster.js';
import { loadSample } from './support/sample.js';

const LIFE_MILLISECONDS = 3_600_000;

const ended = Promise.race([
    once(process, 'SIGINT'),
    once(process, 'SIGTERM'),
    setTimeout(LIFE_MILLISECONDS, null, { ref: false }),
]);
const cluster = new Cluster();
try {
    await cluster.start();
    await loadSample(cluster);
    const { key } = await cluster.createKey('operator');
    await cluster.call('PATCH', '/v1/admin/balancer', { enabled: false });
    await cluster.kill('node3');
    console.log(
        `Open ${cluster.url}/console with the API key ${key}\n` +
            'Which node leads the key x? Why is range 7 not healthy? ' +
            'Who made the price of an apple in the keyspace shop wrong, and when? Which saga waits for a person?\n' +
            `To end it, press Ctrl-C or send SIGTERM to process ${process.pid}.`,
    );
    await ended;
} finally {
    await cluster.stop();
}
