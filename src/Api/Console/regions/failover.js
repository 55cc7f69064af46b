// Gives the ranges of a region another home. A forced failover first shows what it loses, and the operator repeats its
// timestamp.
import { path, send } from '../base/api.js';
import { bytesIn, nameOf } from '../base/bytes.js';
import { ask } from '../base/dialog.js';
import { h } from '../base/dom.js';
import { count, exactTime, listed, number, timeOfVersion } from '../base/format.js';
import { button, choice, field, fullText, problem, table, text } from '../base/widgets.js';

const SECONDS = 60;
const MAX_OPEN_ROWS = 8;
const MODES = {
    planned: 'Planned: the data moves while both regions work. No write is lost.',
    forced:
        'Forced: the ranges go on from their readers, and the last writes are lost. ' +
        'You see which before anything changes.',
};

const failOver = (region, body) => send('POST', path`/v1/regions/${region}/failover`, body, SECONDS);

/** A region whose nodes are all up is never forced. */
export function failoverButton(region, regions, keyspaces) {
    const targets = regions
        .filter(other => other !== region && other.reachable && !other.isWitness)
        .map(other => other.name);
    const modes = [
        region.reachable && 'planned',
        region.canFailOver && region.nodes.some(node => !node.live) && 'forced',
    ].filter(Boolean);
    return (
        !region.isWitness &&
        targets.length > 0 &&
        modes.length > 0 &&
        button('Fail over', () => choose(region.name, targets, modes, keyspaces), `Fail over ${region.name}`)
    );
}

const choose = (region, targets, modes, keyspaces) =>
    ask({
        title: `Fail over ${region}`,
        explanation: modes.map(mode => MODES[mode]).join(' '),
        fields: [
            modes.length > 1 && choice('Mode', { name: 'mode' }, modes),
            choice('New home', { name: 'to' }, targets),
            choice('Keyspace', { name: 'keyspace', none: `all that are at home in ${region}` }, keyspaces),
        ],
        verb: 'Continue',
        async run({ mode = modes[0], to, keyspace }) {
            const body = { mode, to, keyspace: keyspace || undefined };
            return { body, preview: mode === 'forced' && (await failOver(region, body)) };
        },
        next: ({ body, preview }) =>
            preview ? confirmForced(region, body, preview) : confirmPlanned(region, body, keyspaces),
    });

const confirmPlanned = (region, body, keyspaces) =>
    ask({
        title: `Move the home from ${region} to ${body.to}?`,
        explanation:
            'No write is lost, and none fails. ' +
            `Afterwards ${body.to} leads these ranges, so requests from ${region} take longer.`,
        fields: h(
            'p',
            'This moves ',
            h('strong', fullText(body.keyspace ?? listed([...keyspaces, `any system keyspaces of ${region}`]))),
            '.',
        ),
        verb: 'Fail over',
        run: () => failOver(region, body),
        done: 'The failover has begun.',
    });

const confirmForced = (region, body, preview) =>
    ask({
        title: `Force the failover from ${region} to ${body.to}?`,
        explanation: h(
            'strong.failing',
            { tabindex: -1, autofocus: true },
            `Every write to these ranges after ${exactTime(preview.at)} is lost, also if it was acknowledged.`,
        ),
        fields: [
            loss(region, preview),
            field(['To accept the loss, type ', h('code', preview.acceptLossAfter)], { name: 'typed', required: true }),
        ],
        verb: 'Accept the loss and fail over',
        isDangerous: true,
        async run({ typed }) {
            if (typed.trim() !== preview.acceptLossAfter)
                throw Object.assign(new Error('That is not the timestamp of this preview.'), { outcome: 'notApplied' });
            await failOver(region, {
                ...body,
                acceptLossAfter: preview.acceptLossAfter,
                leaveOut: preview.withoutReader.map(left => left.range),
            });
        },
        done: 'The forced failover has begun.',
    });

/** A long list begins closed, so that it does not push the others out of sight. */
const section = (title, rows, columns) =>
    rows.length > 0 &&
    h(
        'section',
        { 'aria-label': title },
        h(
            'details',
            { open: rows.length <= MAX_OPEN_ROWS },
            h('summary', `${title} (${number(rows.length)})`),
            table(rows, columns),
        ),
    );

const loss = (region, { mayStillServe, warnings, keyspaces, lost, tornTransactions, withoutReader }) => [
    h(
        'p',
        `The readers have ${count(
            keyspaces.reduce((sum, keyspace) => sum + keyspace.knownLostWrites, 0),
            'such write',
        )}. ${region} may have more.`,
    ),
    mayStillServe && warnings.length === 0 && problem(`${region} may still take writes. They are lost too.`),
    warnings.length > 0 &&
        h(
            'ul.warnings',
            warnings.map(warning => h('li', fullText(warning))),
        ),
    section(
        'What fails over',
        keyspaces.toSorted((left, right) => right.knownLostWrites - left.knownLostWrites),
        [
            { title: 'Keyspace', cell: keyspace => text(keyspace.name) },
            { title: 'Ranges', kind: 'number', cell: keyspace => number(keyspace.ranges) },
            { title: 'Known lost writes', kind: 'number', cell: keyspace => number(keyspace.knownLostWrites) },
        ],
    ),
    section('The first lost writes', lost, [
        { title: 'Key', cell: write => [text(write.keyspace), ': ', h('code', text(nameOf(bytesIn(write, 'key'))))] },
        { title: 'Written', cell: write => timeOfVersion(write.version) },
    ]),
    section('Transactions that would be half done', tornTransactions, [
        { title: 'Transaction', cell: transaction => h('code', text(transaction.id)) },
        { title: 'Keyspaces', cell: transaction => text(transaction.keyspaces.join(', ')) },
    ]),
    section(
        `Unavailable until ${region} is back`,
        [...new Set(withoutReader.map(range => range.keyspace))],
        [
            { title: 'Keyspace', cell: keyspace => text(keyspace) },
            {
                title: 'Without a reader',
                kind: 'number',
                cell: keyspace => count(withoutReader.filter(range => range.keyspace === keyspace).length, 'range'),
            },
        ],
    ),
];
