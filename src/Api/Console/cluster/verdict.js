// The one sentence at the top of the overview. It is good only if every source has answered.
import { count, listed } from '../base/format.js';
import { HEALTH } from './health.js';

const MAX_NAMED_NODES = 3;

/** Takes watched sources, and returns `{ tone, sentence }`. */
export function verdictOf({ nodes, ranges, stuck, requests }) {
    if (nodes.error || ranges.error) return { tone: 'bad', sentence: 'The state of the cluster is unknown.' };
    const findings = [];
    const down = (nodes.value ?? []).filter(node => !node.live).map(node => node.name);
    if (down.length > 0) findings.push(['bad', `${down.length > MAX_NAMED_NODES ? count(down.length, 'node') : listed(down)} ${down.length === 1 ? 'is' : 'are'} down`]);
    for (const [health, tone] of Object.entries(HEALTH)) {
        const found = (ranges.value ?? []).filter(range => range.health === health).length;
        if (found > 0 && tone !== 'good') findings.push([tone, `${count(found, 'range is', 'ranges are')} ${health === 'unknown' ? 'in an unknown state' : health}`]);
    }
    if (stuck.error) findings.push(['bad', 'the state of the sagas is unknown']);
    else if (stuck.value?.items.length) findings.push(['warn', `${stuck.value.cursor ? 'at least ' : ''}${count(stuck.value.items.length, 'saga waits', 'sagas wait')} for a person`]);
    if (requests.error) findings.push(['bad', 'the metrics are unknown']);
    else if (requests.value?.total.errors) findings.push(['warn', `${count(requests.value.total.errors, 'request')} failed`]);

    if (findings.length > 0) {
        const sentence = `${listed(findings.map(([, clause]) => clause))}.`;
        return { tone: findings.some(([tone]) => tone === 'bad') ? 'bad' : 'warn', sentence: down.length > 0 ? sentence : sentence[0].toUpperCase() + sentence.slice(1) };
    }
    if (![nodes, ranges, stuck, requests].every(source => source.value)) return { tone: 'plain', sentence: 'Asking the cluster…' };
    return { tone: 'good', sentence: `${count(nodes.value.length, 'node is', 'nodes are')} up, and all ${count(ranges.value.length, 'range')} are healthy.` };
}
