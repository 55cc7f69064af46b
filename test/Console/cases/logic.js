import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { bytesOf, nameOf } from '../../../src/Api/Console/base/bytes.js';
import { indent, membersOf, parseKeeping, pretty, readable } from '../../../src/Api/Console/base/json.js';
import { byAttention, healthOf } from '../../../src/Api/Console/cluster/health.js';
import { addReading, METRIC } from '../../../src/Api/Console/cluster/metrics.js';
import { verdictOf } from '../../../src/Api/Console/cluster/verdict.js';

/** The tests of the verbs read the same cases. */
const shared = JSON.parse(readFileSync(new URL('shared.json', import.meta.url)));

export function logicCases() {
    test('JSON is as readable as in the verbs', () => {
        for (const [stored, shown] of shared.readable) assert.equal(readable(stored), shown);
        assert.equal(pretty('\ufeff["\\u00FC"]'), '[\n  "ü"\n]');
        assert.equal(pretty('["\\u00FC", "cut'), '["ü", "cut');
    });

    test('the members of an object keep their digits and their order, wherever the text is cut', () => {
        const json = String.raw`{ "b": 9007199254740993, "1": {"x": [1, "},"]}, "\u0061": "q\":", "b": 1.50 }`;
        assert.deepEqual(
            [...membersOf(json)],
            [
                ['b', '1.50'],
                ['1', '{"x":[1,"},"]}'],
                ['a', String.raw`"q\":"`],
            ],
        );
        assert.deepEqual([...membersOf(json.slice(0, 12))], [['b', '90071…']]);
        for (let length = 1; length < json.length; length++) assert.ok(membersOf(json.slice(0, length)));
        for (const other of ['[{"a":1}]', '"{"', '', '{:', '{a:1}', '{"\\x":1']) assert.equal(membersOf(other), null);
    });

    test('a range has the health that the verb gives it', () => {
        for (const { health, ...range } of shared.ranges) assert.equal(healthOf(range), health, JSON.stringify(range));
    });

    test('among equally healthy ranges, those of users with data come first', () => {
        const sorted = [
            ['system.sagas', 0, 'degraded'],
            ['shop', 5],
            ['idle', null],
            ['default', 0],
            ['system.meta', 90],
            ['cache', null],
        ].map(([keyspace, keys, health = 'healthy'], index) => ({ id: 9 - index, keyspace, keys, health }));
        assert.deepEqual(sorted.toReversed().sort(byAttention), sorted);
    });

    test('the name of a key gives its bytes back', () => {
        const parts = ['', '\\', 'x41', 'x', ' ', '\n', '\ufeff', '\u202e', '\u200d', 'א', '😀', [0xff], [0xc3]].map(
            part => [...Buffer.from(part)],
        );
        const longer = keys => keys.flatMap(key => parts.map(part => [...key, ...part]));
        for (const key of longer(longer(parts))) assert.deepEqual([...bytesOf(nameOf(Uint8Array.from(key)))], key);
        assert.equal(nameOf(Buffer.from('C:\\a b/é')), 'C:\\a b/é');
    });

    test('JSON keeps its digits, order and duplicates', () => {
        const sample = { a: [], b: [{}, '"}\\', [1, null]] };
        assert.equal(indent(JSON.stringify(sample)), JSON.stringify(sample, null, 2));
        const json = '{"2":9007199254740993,"1":1.10,"1":{"json":"},"}}';
        assert.equal(indent(json).replace(/\s/g, ''), json);
        assert.deepEqual(parseKeeping(`[{"json":${json},"value":"json"},{"json":null}]`, ['json']), [
            { json, value: 'json' },
            { json: 'null' },
        ]);
    });

    test('only voters count for a majority', () => {
        const replicas = ['member', 'idle', 'unreachable', 'recovering'].map((state, node) => ({ state, node }));
        const voters = replicas.slice(0, 3);
        assert.equal(healthOf({ replicas, configuration: { voters } }), 'degraded');
        assert.equal(
            healthOf({ replicas, configuration: { voters, joint: true, outgoing: replicas.slice(1) } }),
            'unavailable',
        );
        assert.equal(healthOf({ replicas: [replicas[2]] }), 'unavailable');
        const inStates = (...states) => states.map((state, node) => ({ node, state }));
        assert.equal(healthOf({ replicas: inStates('member', 'member', 'behind') }), 'degraded');
        assert.equal(healthOf({ replicas: inStates('member', 'unreachable', 'behind') }), 'unavailable');
        assert.equal(healthOf({ replicas: inStates('member'), lacksReplicas: true }), 'degraded');
        assert.equal(healthOf({ replicas: inStates('member'), lacksReadersIn: ['us'] }), 'degraded');
    });

    test('the verdict is good only if every source has answered', () => {
        const good = {
            nodes: { value: [{ live: true }] },
            ranges: { value: [{ health: 'healthy' }] },
            stuck: { value: { items: [] } },
            requests: { value: { total: {} } },
        };
        assert.equal(verdictOf(good).tone, 'good');
        for (const name of Object.keys(good))
            assert.deepEqual(
                [{}, { error: {} }].map(source => verdictOf({ ...good, [name]: source }).tone),
                ['plain', 'bad'],
            );
    });

    test('a reader is no voter', () => {
        const replicas = [
            { node: 'eu1', state: 'unreachable' },
            { node: 'us1', state: 'member', role: 'reader' },
            { node: 'ap1', state: 'member', role: 'reader' },
        ];
        assert.equal(healthOf({ replicas }), 'unavailable');
    });

    test('the verdict names silent regions, late readers and transactions that wait', () => {
        const region = (name, reachable, lagMs) => ({
            name,
            reachable,
            isOwn: name === 'eu',
            readers: lagMs === undefined ? [] : [{ from: 'ap', lagMs }],
        });
        const waiting = {
            health: 'healthy',
            undecided: [
                { id: 'a', anchorReachable: false },
                { id: 'b', anchorReachable: true },
            ],
        };
        const sentence = (regions, more) =>
            verdictOf({
                nodes: {
                    value: regions.map(({ name, reachable }) => ({ name: `${name}1`, region: name, live: reachable })),
                },
                ranges: { value: [] },
                stuck: { value: { items: [] } },
                requests: { value: { total: {} } },
                regions: { value: regions },
                ...more,
            }).sentence;
        assert.match(sentence([region('eu', true, 900), region('ap', true)]), /^2 nodes are up in 2 regions/);
        assert.equal(sentence([region('eu', true, 60_000), region('ap', true)]), 'Region eu is 60\u00a0s behind ap.');
        assert.equal(
            sentence([region('eu', true, null), region('ap', true)]),
            'Some readers of ap in eu report no state.',
        );
        assert.equal(
            sentence([region('eu', true, 60_000), region('us', true), region('ap', false)], {
                ranges: { value: [waiting, waiting] },
            }),
            'Region ap does not respond and 1 transaction waits for a region.',
        );
        assert.equal(
            sentence([region('eu', true), region('ap', false)], { nodes: { error: {} } }),
            'Region eu reaches no other region.',
        );
    });

    test('p99 and errors cover only their window, and begin anew after a restart', () => {
        const reading = codes =>
            Object.entries(codes)
                .flatMap(([code, counts]) =>
                    ['0.1', '1', '+Inf'].map(
                        (le, index) => `${METRIC}_bucket{code="${code}",operation="get",le="${le}"} ${counts[index]}`,
                    ),
                )
                .join('\n');
        const first = addReading(undefined, reading({ ok: [9000, 9000, 9000] }), 0);
        const later = reading({ ok: [9090, 9090, 9090], key_not_found: [8, 8, 8], unavailable: [0, 2, 2] });
        const second = addReading(first, later, 30_000);
        assert.deepEqual([second.seconds, second.total], [30, { requests: 100, errors: 2, p99: 1 }]);
        assert.deepEqual(addReading(second, later, 70_000).total, { requests: 0, errors: 0, p99: null });
        assert.equal(addReading(second, reading({ ok: [1, 1, 1] }), 35_000).seconds, 0);
    });
}
