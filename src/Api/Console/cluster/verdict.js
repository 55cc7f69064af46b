// The one sentence at the top of the overview. It is good only if every source has answered.
import { count, listed } from '../base/format.js';
import { HEALTH, waitingForRegion } from './health.js';
import { findingsOf, isCutOff } from './reach.js';

const MAX_NAMED_NODES = 3;

export const CUT_OFF =
    'The other regions are down, or the links to them are cut. This region serves what needs no other. ' +
    'The catalog cannot change from here, so no failover can begin.';

/** Joins findings, each `[tone, clause]`, to `{ tone, sentence }`. A name at the beginning keeps its case. */
export function summarize(findings, beginsWithName = false) {
    const sentence = `${listed(findings.map(([, clause]) => clause))}.`;
    return {
        tone: findings.some(([tone]) => tone === 'bad') ? 'bad' : 'warn',
        sentence: beginsWithName ? sentence : sentence[0].toUpperCase() + sentence.slice(1),
    };
}

/** Takes watched sources, and returns `{ tone, sentence }`. A database of one region has no source `regions`. */
export function verdictOf({ nodes, ranges, stuck, requests, regions = { value: [] } }) {
    const known = regions.value ?? [];
    const findings = regions.error ? [['bad', 'the state of the regions is unknown']] : findingsOf(known);
    if (nodes.error || ranges.error) {
        if (isCutOff(known)) return summarize([...findings, ...rangeFindings(ranges.value ?? [])]);
        return summarize([...(regions.error ? [] : findings), ['bad', 'the state of the cluster is unknown']]);
    }
    const down = (nodes.value ?? [])
        .filter(node => !node.live && known.find(region => region.name === node.region)?.reachable !== false)
        .map(node => node.name);
    const beginsWithName = down.length > 0 && findings.length === 0;
    if (down.length > 0) {
        const who = down.length > MAX_NAMED_NODES ? count(down.length, 'node') : listed(down);
        findings.push(['bad', `${who} ${down.length === 1 ? 'is' : 'are'} down`]);
    }
    const full = (nodes.value ?? []).filter(node => node.memoryFull).map(node => node.name);
    if (full.length > 0) {
        const whose = full.length > MAX_NAMED_NODES ? count(full.length, 'node') : listed(full);
        findings.push(['bad', `the memory of ${whose} is full`]);
    }
    findings.push(...rangeFindings(ranges.value ?? []));
    if (stuck.error) findings.push(['bad', 'the state of the sagas is unknown']);
    else if (stuck.value?.items.length) {
        const waiting = count(stuck.value.items.length, 'saga waits', 'sagas wait');
        findings.push(['warn', `${isPartial(stuck.value) ? 'at least ' : ''}${waiting} for a person`]);
    } else if (stuck.value?.region && findings.length === 0)
        findings.push(['bad', 'the state of the sagas of other regions is unknown']);
    if (requests.error) findings.push(['bad', 'the metrics are unknown']);
    else if (requests.value?.total.errors)
        findings.push(['warn', `${count(requests.value.total.errors, 'request')} failed`]);

    if (findings.length > 0) return summarize(findings, beginsWithName);
    if (![nodes, ranges, stuck, requests, regions].every(source => source.value))
        return { tone: 'plain', sentence: 'Asking the cluster…' };
    const where = known.length > 1 ? ` in ${known.length} regions` : '';
    const up = `${count(nodes.value.length, 'node is', 'nodes are')} up${where}`;
    return { tone: 'good', sentence: `${up}, and all ${count(ranges.value.length, 'range')} are healthy.` };
}

/** Whether there may be more sagas than a list has. */
const isPartial = ({ cursor, region }) => Boolean(cursor || region);

function rangeFindings(ranges) {
    const findings = [];
    for (const [health, tone] of Object.entries(HEALTH)) {
        const found = ranges.filter(range => range.health === health).length;
        if (found > 0 && tone !== 'good') findings.push([tone, `${count(found, 'range is', 'ranges are')} ${health}`]);
    }
    const waiting = new Set(ranges.flatMap(waitingForRegion).map(transaction => transaction.id)).size;
    return waiting > 0
        ? [...findings, ['warn', `${count(waiting, 'transaction waits', 'transactions wait')} for a region`]]
        : findings;
}
