// How far the readers of each region are behind each home.
import { h, svg } from '../base/dom.js';
import { duration, number, timeOfVersion, UNKNOWN } from '../base/format.js';
import { badge, card, note, table, text } from '../base/widgets.js';
import { lagsOf, LATE_SECONDS, toneOfLag } from './reach.js';

export function lagCard(regions) {
    // Not by their lag, or the rows would change places at every update.
    const lags = lagsOf(regions).sort(
        (left, right) => left.from.localeCompare(right.from) || left.region.localeCompare(right.region),
    );
    const scale = Math.max(LATE_SECONDS, ...lags.map(lag => lag.seconds ?? 0));
    return card(
        'Who is behind whom',
        table(
            lags,
            [
                { title: 'Readers', cell: lag => [h('strong', text(lag.region)), ' behind ', text(lag.from)] },
                {
                    title: 'By',
                    metric: 'graindb_reader_lag_seconds',
                    cell: lag => badge(toneOfLag(lag), lag.seconds === null ? 'unknown' : duration(lag.seconds)),
                },
                { title: `0 to ${duration(scale)}`, kind: 'wide', cell: lag => bar(lag, scale) },
                {
                    title: 'Records',
                    kind: 'number',
                    metric: 'graindb_reader_lag_records',
                    cell: lag => number(lag.lagRecords),
                },
                { title: 'Ranges', kind: 'number', metric: '/v1/regions: ranges', cell: lag => number(lag.ranges) },
                {
                    title: 'Complete up to',
                    kind: 'number',
                    metric: '/v1/regions: upTo',
                    cell: lag => (lag.upTo ? timeOfVersion(lag.upTo) : UNKNOWN),
                },
            ],
            'No keyspace has readers in another region.',
        ),
        lags.length > 0 &&
            note(
                'Each row shows its oldest reader. ' +
                    'A forced failover loses the writes that came after the readers were complete.',
            ),
    );
}

const bar = (lag, scale) =>
    svg(
        `svg.bar.${lag.seconds === null ? 'unknown' : toneOfLag(lag)}`,
        { 'aria-hidden': 'true' },
        svg('rect', { width: `${(100 * lag.seconds) / scale}%`, height: '100%' }),
    );
