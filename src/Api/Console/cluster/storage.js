// Where each node has its data.
import { number, percent, size, UNKNOWN } from '../base/format.js';
import { card, loaded, table, text } from '../base/widgets.js';
import { watchNodes } from './sources.js';

const figure = (title, members, cell) => ({
    title,
    kind: 'number',
    metric: `/v1/nodes: storage.${members}`,
    cell: node => (node.storage ? cell(node.storage) : UNKNOWN),
});

const hitShare = ({ cacheHits, cacheMisses }) =>
    cacheHits + cacheMisses > 0 ? percent(cacheHits / (cacheHits + cacheMisses)) : UNKNOWN;

export const storageCard = () =>
    card(
        'Memory and disk',
        loaded(watchNodes(), nodes =>
            table(
                nodes,
                [
                    { title: 'Node', cell: node => text(node.name) },
                    figure('Memory', 'memoryBytes + cacheBytes', each => size(each.memoryBytes + each.cacheBytes)),
                    figure('Budget', 'budgetBytes', each => size(each.budgetBytes)),
                    figure('Runs', 'runBytes', each => size(each.runBytes)),
                    figure('Disk free', 'freeDiskBytes', each => size(each.freeDiskBytes)),
                    figure('Cache hits', 'cacheHits and cacheMisses', hitShare),
                    figure('Merges waiting', 'waitingMerges', each => number(each.waitingMerges)),
                ],
                'No nodes.',
            ),
        ),
    );
