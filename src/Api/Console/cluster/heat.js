// The map of keyspace × time. Nodes keep no history of rates, so the console collects one while it shows ranges.
import { bytesIn, compare } from '../base/bytes.js';
import { h, svg } from '../base/dom.js';
import { count, duration, rate, timeOfDay } from '../base/format.js';
import { POLL_MILLISECONDS } from '../base/live.js';
import { link } from '../base/route.js';
import { empty, note, text, to } from '../base/widgets.js';

const MIN_SPAN_MILLISECONDS = 30_000;
const MAX_SPAN_MILLISECONDS = 300_000;
/** A longer pause between two samples stays blank. */
const MAX_GAP_MILLISECONDS = 2 * POLL_MILLISECONDS;
const MAX_KEYSPACES = 4;
/** With more ranges than this in a keyspace, neighbours share a row, which shows the busiest. */
const MAX_ROWS = 16;
const ROW_PIXELS = 10;
const MIN_BAND_PIXELS = 24;
/** A decaying average never reaches 0. */
const MIN_RATE = 0.05;
const LEVELS = 5;

let samples = [];

export function recordHeat(ranges) {
    const at = Date.now();
    const last = samples.at(-1)?.at;
    const from = at - last <= MAX_GAP_MILLISECONDS ? last : at - POLL_MILLISECONDS;
    const rates = new Map(ranges.filter(range => range.rate >= MIN_RATE).map(range => [range.id, range.rate]));
    samples = [...samples.filter(sample => at - sample.from <= MAX_SPAN_MILLISECONDS), { from, at, rates }];
}

const busiest = (ranges, rateOf) => ranges.reduce((best, range) => (rateOf(range) > rateOf(best) ? range : best));

export function heatMap(allRanges) {
    const ranges = allRanges.map(range => ({
        ...range,
        peak: Math.max(...samples.map(sample => sample.rates.get(range.id) ?? 0)),
    }));
    const active = ranges.filter(range => range.peak > 0).sort((left, right) => right.peak - left.peak);
    if (active.length === 0)
        return empty('No range of a strong keyspace has had requests since you opened the console.');
    const keyspaces = [...new Set(active.map(range => range.keyspace))].slice(0, MAX_KEYSPACES);
    const end = samples.at(-1).at;
    const scale = { peak: active[0].peak, end, span: Math.max(end - samples[0].from, MIN_SPAN_MILLISECONDS) };
    return [
        h(
            'div.heat',
            keyspaces.map(keyspace =>
                band(
                    keyspace,
                    ranges.filter(range => range.keyspace === keyspace),
                    scale,
                ),
            ),
            h(
                'div.axis',
                h('span', `${duration(scale.span / 1000)} ago`),
                h(
                    'span.legend',
                    '0',
                    Array.from({ length: LEVELS + 1 }, (_, level) => h(`i.heat-${level}`)),
                    rate(scale.peak),
                ),
                h('span', 'now'),
            ),
        ),
        note(
            'Requests a second in the busiest strong keyspaces. Each row is a range, in the order of the keys. ' +
                'Hatched: the console was not watching.',
        ),
    ];
}

function band(keyspace, ranges, { peak, end, span }) {
    ranges.sort((left, right) => compare(bytesIn(left, 'start'), bytesIn(right, 'start')));
    const perRow = Math.ceil(ranges.length / MAX_ROWS);
    const rows = Array.from({ length: Math.ceil(ranges.length / perRow) }, (_, row) =>
        ranges.slice(row * perRow, (row + 1) * perRow),
    );
    const hottest = busiest(ranges, range => range.peak);
    const cells = samples.map(sample =>
        rows.map((row, y) => {
            const rateOf = range => sample.rates.get(range.id) ?? 0;
            const range = busiest(row, rateOf);
            return svg(
                'a',
                { href: link('ranges', { id: range.id }), tabindex: -1 },
                svg(
                    `rect.heat-${Math.ceil((LEVELS * rateOf(range)) / peak)}`,
                    { x: sample.from - end + span, width: sample.at - sample.from, y, height: 1 },
                    svg('title', `Range ${range.id}: ${rate(rateOf(range))} at ${timeOfDay(sample.at)}`),
                ),
            );
        }),
    );
    return [
        h(
            'div',
            h('strong', text(keyspace)),
            note('peak ', to('ranges', { id: hottest.id }, `${rate(hottest.peak)} in range ${hottest.id}`)),
        ),
        svg(
            'svg',
            {
                viewBox: `0 0 ${span} ${rows.length}`,
                preserveAspectRatio: 'none',
                height: Math.max(rows.length * ROW_PIXELS, MIN_BAND_PIXELS),
                role: 'img',
                'aria-label': `Heat of ${count(ranges.length, 'range')} of ${keyspace}`,
            },
            cells,
        ),
    ];
}
