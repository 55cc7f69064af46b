// Keeps the data of the visible page fresh. A page names its data with `watch` while it renders; data that it no longer
// names is dropped.
import { get } from './api.js';
import { timeOfDay } from './format.js';

export const POLL_MILLISECONDS = 5000;

const sources = new Map();
const used = new Set();
let render;

/**
 * Returns `{ value }`, `{ error }`, or neither before the first answer. An error removes the value, because old data
 * must not look healthy.
 * `load` gets the previous value. With `polls: false` it runs again only after an error, after an action, or for
 * another `revision`.
 * `pause` is the least time between polls, in milliseconds.
 */
export function watch(id, load = () => get(id), { polls = true, pause = 0, revision = null } = {}) {
    used.add(id);
    if (!sources.has(id)) sources.set(id, { polls, pause, state: {} });
    const source = Object.assign(sources.get(id), { load });
    if (source.revision !== revision) {
        source.revision = revision;
        reload(source);
    }
    return source.state;
}

async function reload(source) {
    const running = (source.running = source.load(source.state.value).then(
        value => ({ value, at: Date.now() }),
        error => ({ error }),
    ));
    const state = await running;
    if (source.running !== running) return; // an action has started a newer load
    Object.assign(source, { state, running: null });
    paint();
}

export function paint() {
    used.clear();
    render();
    for (const id of sources.keys()) {
        if (!used.has(id)) sources.delete(id);
    }
    document.body.ariaBusy = [...sources.values()].some(({ state }) => !state.at && !state.error);
}

export const reloadAll = () => sources.forEach(reload);
export const forgetSources = () => sources.clear();

export function freshness() {
    const states = [...used]
        .map(id => sources.get(id))
        .filter(source => source.polls)
        .map(source => source.state);
    const times = states.map(state => state.at).filter(Boolean);
    return times.length > 0 ? `Updated ${timeOfDay(Math.min(...times))}` : '';
}

function poll() {
    if (document.hidden) return;
    for (const source of sources.values()) {
        // the clock may have been set back
        const isDue = source.polls && Math.abs(Date.now() - source.state.at) >= source.pause;
        if (!source.running && (isDue || source.state.error)) reload(source);
    }
}

export function startPainting(renderPage) {
    render = renderPage;
    setInterval(poll, POLL_MILLISECONDS);
    document.addEventListener('visibilitychange', poll);
    paint();
}
