// The list of operations that move ranges.
import { h } from '../base/dom.js';
import { count, duration, number, size, time } from '../base/format.js';
import { badge, card, fullText, loaded, note, table, text, to } from '../base/widgets.js';
import { watchOperations } from './sources.js';

const isRunning = operation => operation.state === 'running';

/** Shows all that run, and the newest that ended. */
export const operationsCard = maxEnded =>
    card(
        'Moves of ranges',
        loaded(watchOperations(), all => {
            const shown = [
                ...all.filter(isRunning),
                ...all.filter(operation => !isRunning(operation)).slice(0, maxEnded),
            ];
            return [
                table(
                    shown,
                    [
                        { title: 'Operation', cell: operation => [operation.kind, ' ', text(operation.node)] },
                        {
                            title: 'State',
                            cell: operation => badge(operation.state === 'done' ? 'good' : 'plain', operation.state),
                        },
                        { title: 'Progress', kind: 'wide', cell: progress },
                        {
                            title: 'Moved',
                            kind: 'number',
                            metric: '/v1/operations: movedBytes',
                            cell: operation => size(operation.movedBytes),
                        },
                        { title: 'Started', kind: 'number', cell: operation => time(operation.startedAt) },
                    ],
                    'No range has moved lately.',
                ),
                shown.length < all.length &&
                    note(to('overview', { list: 'operations' }, `All ${all.length} operations`)),
            ];
        }),
    );

function progress(operation) {
    if (!isRunning(operation)) return count(operation.ranges, 'range');
    const done = operation.moves.filter(move => move.state === 'done').length;
    return [
        h('progress', { value: done, max: operation.ranges, 'aria-label': 'Ranges moved' }),
        ` ${number(done)} of ${count(operation.ranges, 'range')}`,
        operation.secondsLeft > 0 && `, about ${duration(operation.secondsLeft)} left`,
        operation.waitingFor && note('Waiting: ', fullText(operation.waitingFor)),
    ];
}
