// The list of nodes, with drain and its opposite.
import { path, send } from '../base/api.js';
import { ask } from '../base/dialog.js';
import { number, UNKNOWN } from '../base/format.js';
import { may } from '../base/session.js';
import { badge, button, card, loaded, table, text, to } from '../base/widgets.js';
import { watchNodes } from './sources.js';

const ACTION_BY_STATE = {
    active: {
        verb: 'Drain',
        route: 'drain',
        explanation:
            'Its ranges move to other nodes while requests go on. It stays in the cluster and takes no new ranges.',
    },
    draining: { verb: 'Activate', route: 'activate', explanation: 'It takes its share of the ranges again.' },
};

export const nodesCard = () =>
    card(
        'Nodes',
        loaded(watchNodes(), nodes =>
            table(
                nodes.toSorted((left, right) => left.live - right.live),
                [
                    { title: 'Node', cell: node => text(node.name) },
                    {
                        title: 'State',
                        cell: node =>
                            !node.live
                                ? badge('bad', 'down')
                                : node.state === 'active'
                                  ? badge('good', 'up')
                                  : badge('plain', node.state),
                    },
                    new Set(nodes.map(node => node.region)).size > 1 && {
                        title: 'Region',
                        cell: node => to('regions', {}, text(node.region)),
                    },
                    { title: 'Address', kind: 'wide', cell: node => text(node.http ?? UNKNOWN) },
                    {
                        title: 'Holds',
                        kind: 'number',
                        metric: '/v1/nodes: ranges',
                        cell: node => to('ranges', { node: node.name }, number(node.ranges), '\u00a0ranges'),
                    },
                    {
                        title: 'Leads',
                        kind: 'number',
                        metric: '/v1/nodes: leads',
                        cell: node => to('ranges', { leader: node.name }, number(node.leads)),
                    },
                    may('operator') && { title: 'Action', kind: 'buttons', cell: actionButton },
                ],
                'No nodes.',
            ),
        ),
    );

/** For a region that is cut off, where only /v1/regions knows the nodes. */
export const knownNodesCard = regions =>
    card(
        'Nodes',
        table(
            regions.flatMap(region => region.nodes.map(node => ({ ...node, region }))),
            [
                { title: 'Node', cell: node => text(node.name) },
                {
                    title: 'State',
                    cell: node =>
                        node.live ? badge('good', 'up') : badge('bad', node.region.reachable ? 'down' : 'silent'),
                },
                { title: 'Region', cell: node => to('regions', {}, text(node.region.name)) },
            ],
        ),
    );

function actionButton({ name, state }) {
    if (!ACTION_BY_STATE[state]) return null;
    const { verb, route, explanation } = ACTION_BY_STATE[state];
    const run = () => send('POST', path`/v1/nodes/${name}/${route}`);
    return button(
        verb,
        () => ask({ title: `${verb} ${name}?`, explanation, verb, run, done: 'The operation has begun.' }),
        `${verb} ${name}`,
    );
}
