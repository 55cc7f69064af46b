// Keeps the data of the visible page fresh. A page names its data with `watch` while it renders; data that it no longer
// names is dropped.
import { get, whenSilent } from './api.js';
import { timeOfDay } from './format.js';
import { restorePlace } from './place.js';

export const POLL_MILLISECONDS = 5000;

const sources = new Map();
const used = new Set();
let render;

/**
 * Returns `{ value }`, `{ error }`, or neither before the first answer. An error removes the value, because old data
 * must not look healthy.
 * `load` gets the previous value. With `polls: false` it runs again only after an error, after an action, or for
 * another `revision`.
 * That suits data that cannot change otherwise. Data that can, but is too dear to read again, `isSnapshot`.
 * `pause` is the least time between polls, in milliseconds.
 */
export function watch(
    id,
    load = () => get(id),
    { isSnapshot = false, polls = !isSnapshot, pause = 0, revision = null } = {},
) {
    used.add(id);
    if (!sources.has(id)) sources.set(id, { isSnapshot, polls, pause, state: {} });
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
    const isLoading = [...sources.values()].some(({ state }) => !state.at && !state.error);
    document.body.ariaBusy = isLoading;
    restorePlace(isLoading);
}

/** One request that finds the node gone speaks for all, also for sources that are read seldom or only once. */
function failAll(error) {
    for (const source of sources.values()) source.state = { error };
    paint();
}

export const reloadAll = () => sources.forEach(reload);
export const forgetSources = () => sources.clear();

export function freshness() {
    const states = [...used]
        .map(id => sources.get(id))
        .filter(source => source.polls || source.isSnapshot)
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
    // A page whose sources all pause must notice too that the node is gone. `failAll` gets that failure.
    if (sources.size > 0 && ![...sources.values()].some(source => source.running)) get('/v1/whoami').catch(() => {});
}

export function startPainting(renderPage) {
    render = renderPage;
    whenSilent(failAll);
    setInterval(poll, POLL_MILLISECONDS);
    document.addEventListener('visibilitychange', poll);
    paint();
}
