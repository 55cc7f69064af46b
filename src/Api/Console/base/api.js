// Calls the public HTTP API with the caller's key.
import { parseKeeping } from './json.js';

const READ_SECONDS = 4;
const WRITE_SECONDS = 15;
/** Added to the server's time limit, so that its explanation arrives before the browser gives up. */
const GRACE_SECONDS = 3;
const GATEWAY_FAILURES = [502, 503, 504];

let secret = null;
let onRefused = null;
let onSilent = null;
let serverAhead = 0;

/** The server's time, up to two seconds early. The browser's clock can be wrong by any amount. */
export const serverNow = () => Date.now() + serverAhead;

export function useKey(key, refused) {
    secret = key;
    onRefused = refused;
}

/** `listener` gets the error of each request that finds the node gone. */
export function whenSilent(listener) {
    onSilent = listener;
}

function silence() {
    const error = failure(`The node at ${location.host} does not respond.`, { outcome: 'unknown' });
    onSilent?.(error);
    return error;
}

/** A template tag that encodes its values as segments of a path. */
export const path = (parts, ...values) => String.raw(parts, ...values.map(encodeURIComponent));

const failure = (message, { code, outcome }) => Object.assign(new Error(message), { code, outcome });

/**
 * Returns the response if it is a success or its status is in `accept`. Otherwise throws an error with `code` and
 * `outcome`.
 */
export async function request(
    method,
    url,
    { headers = {}, body, accept = [], seconds = ['GET', 'HEAD'].includes(method) ? READ_SECONDS : WRITE_SECONDS } = {},
) {
    const sentSecret = secret;
    // Relative to the page, because a proxy may serve the node below a prefix.
    const message = new Request(`.${url}`, {
        method,
        body,
        headers: { ...headers, 'GrainDb-Timeout': `${seconds}s`, ...(secret && { Authorization: `Bearer ${secret}` }) },
        cache: 'no-store',
        // else /metrics opens the browser's password dialog after a revocation
        credentials: secret ? 'omit' : 'same-origin',
        signal: AbortSignal.timeout((seconds + GRACE_SECONDS) * 1000),
    });
    const response = await fetch(message).catch(() => {
        throw silence();
    });
    if (response.headers.has('Date')) serverAhead = Date.parse(response.headers.get('Date')) - Date.now();
    if (response.ok || accept.includes(response.status)) return response;
    if (response.status === 401 && sentSecret === secret) onRefused();
    // The node explains its own failures in JSON. These come from a proxy that does not reach it.
    if (GATEWAY_FAILURES.includes(response.status) && !response.headers.get('Content-Type')?.includes('json'))
        throw silence();
    const problem = await response.json().catch(() => ({ outcome: 'unknown' }));
    throw failure(problem.detail ?? `The response has status ${response.status}.`, problem);
}

/** Reads JSON. The members named in `verbatim` hold users' documents, and stay JSON text. */
export async function get(url, verbatim) {
    const response = await request('GET', url);
    return verbatim ? parseKeeping(await response.text(), verbatim) : response.json();
}

/** Sends an object, JSON text, or no body. */
export async function send(method, url, content, seconds) {
    const body = typeof content === 'string' ? content : JSON.stringify(content);
    return (
        await request(method, url, { seconds, ...(body && { body, headers: { 'Content-Type': 'application/json' } }) })
    ).json();
}
