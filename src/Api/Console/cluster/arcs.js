// Draws a ring. A node has many small arcs; the picture joins them into one, so that shares can be compared.
import { svg } from '../base/dom.js';
import { percent, shorten } from '../base/format.js';

const COLOURS = 7;
const RADIUS = { walk: 70, ring: 105, plan: 134, label: 150 };
/** In turns of the circle, like all positions here. */
const GAP = 0.004;
const MIN_LABELLED_SHARE = 0.04;
const MAX_LABEL_LENGTH = 10;

export const colourOf = (names, name) => `node-${names.indexOf(name) % COLOURS}`;

const point = (turn, radius) => ({
    x: radius * Math.sin(2 * Math.PI * turn),
    y: -radius * Math.cos(2 * Math.PI * turn),
});

function layOut(nodes) {
    let end = 0;
    return nodes
        .filter(node => node.share > 0)
        .map(node => {
            end += node.share;
            return { ...node, start: end - node.share, middle: end - node.share / 2 };
        });
}

/** `planned` are the nodes after a plan, and `walk` the names that a key meets. `names` fixes the colours. */
export function ringPicture({ nodes, planned, names, down, walk }) {
    const arcs = layOut(nodes);
    const arc = kind => node =>
        svg(
            `circle.${kind}.${colourOf(names, node.name)}${down.includes(node.name) ? '.down' : ''}`,
            {
                r: RADIUS[kind],
                pathLength: 1,
                'stroke-dasharray': `${Math.max(node.share - GAP, node.share / 2)} 1`,
                transform: `rotate(${360 * node.start - 90})`,
            },
            svg('title', `${node.name}: weight ${node.weight}, ${percent(node.share)}`),
        );
    return svg(
        'svg.arcs',
        { viewBox: '-225 -185 450 370', role: 'img', 'aria-label': 'The shares of the nodes, as in the table' },
        arcs.map(arc('ring')),
        layOut(planned).map(arc('plan')),
        arcs.filter(node => node.share >= MIN_LABELLED_SHARE).map(node => label(node, down.includes(node.name))),
        drawWalk(
            walk
                .map(name => arcs.find(node => node.name === name))
                .filter(Boolean)
                .map(node => point(node.middle, RADIUS.walk)),
        ),
    );
}

function label(node, isDown) {
    const { x, y } = point(node.middle, RADIUS.label);
    const anchor = Math.abs(x) < RADIUS.label / 3 ? 'middle' : x > 0 ? 'start' : 'end';
    return svg(
        'text',
        { x, y: y * 1.08 - 2, 'text-anchor': anchor },
        shorten(node.name, MAX_LABEL_LENGTH),
        svg(isDown ? 'tspan.failing' : 'tspan.muted', { x, dy: '1.2em' }, isDown ? 'down' : percent(node.share)),
    );
}

const drawWalk = stops =>
    stops.length > 0 &&
    svg(
        'g.walk',
        svg('polyline', { points: ['0,0', ...stops.map(({ x, y }) => `${x},${y}`)].join(' ') }),
        [{ x: 0, y: 0 }, ...stops].map(({ x, y }, step) => [
            svg('circle', { cx: x, cy: y, r: step === 0 ? 19 : 12 }),
            svg('text', { x, y }, step || 'key'),
        ]),
    );
