// Whether each node keeps up with its work.
import { duration, number, UNKNOWN } from '../base/format.js';
import { card, loaded, table, text } from '../base/widgets.js';
import { watchNodes } from './sources.js';

const figure = (title, member, cell, kind = 'number') => ({
    title,
    kind,
    metric: `/v1/nodes: load.${member}`,
    cell: node => (node.load ? cell(node.load[member]) : UNKNOWN),
});

function slowest(indexes) {
    if (indexes.length === 0) return 'keeps none';
    const [{ keyspace, name, building, lagMs }] = [...indexes].sort(
        (left, right) => right.building - left.building || right.lagMs - left.lagMs,
    );
    return text(`${name} of ${keyspace}: ${building ? 'building' : `${duration(lagMs / 1000)} behind`}`);
}

export const loadCard = () =>
    card(
        'Load',
        loaded(watchNodes(), nodes =>
            table(
                nodes,
                [
                    { title: 'Node', cell: node => text(node.name) },
                    figure('Long work waiting', 'laneWaiting', number),
                    figure('Refused for overload', 'overloaded', number),
                    figure('Slowest index', 'indexes', slowest, 'wide'),
                ],
                'No nodes.',
            ),
        ),
    );
