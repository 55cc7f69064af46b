// The indexes of a keyspace, with their state and lag.
import { path } from '../base/api.js';
import { bytesIn, nameOf } from '../base/bytes.js';
import { duration } from '../base/format.js';
import { watch } from '../base/live.js';
import { badge, card, loaded, table, text } from '../base/widgets.js';

const keysOf = index => `${nameOf(bytesIn(index, 'prefix'))}…${index.suffix ?? ''}`;
const fieldsOf = ({ fields }) => fields.map(each => (each.as ? `${each.path} as ${each.as}` : each.path)).join(', ');
const stateOf = ({ state, problem }) => [
    badge(state === 'ready' && !problem ? 'good' : 'warn', state),
    problem && [' ', text(problem)],
];

export const indexesCard = keyspace =>
    card(
        'Indexes',
        loaded(watch(path`/v1/keyspaces/${keyspace}/indexes`), ({ indexes }) =>
            table(
                indexes,
                [
                    { title: 'Name', cell: index => text(index.name) },
                    { title: 'Keys', kind: 'wide', cell: index => text(keysOf(index)) },
                    { title: 'Fields', kind: 'wide', cell: index => text(fieldsOf(index)) },
                    { title: 'State', cell: stateOf },
                    { title: 'Lag', kind: 'number', cell: index => duration(index.lagMs / 1000) },
                ],
                'None. A filter reads every value below its prefix, until you run graindb index create.',
            ),
        ),
    );
