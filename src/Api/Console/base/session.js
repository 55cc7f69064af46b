// The caller's API key, and what it permits. The server enforces that; the console only leaves out buttons that would
// be refused.
import { useKey } from './api.js';
import { bytesIn, startsWith } from './bytes.js';
import { forgetSources, paint, watch } from './live.js';

const ROLES = ['reader', 'writer', 'operator', 'admin'];
const STORED_KEY = 'graindb.key';

/** The answer of /v1/whoami; null until it has arrived. */
export let caller = null;
export let signInProblem = null;
let requiresKey = 'requiresKey' in document.body.dataset;

export const needsSignIn = () => requiresKey && !sessionStorage.getItem(STORED_KEY);
export const may = role => ROLES.indexOf(caller.role) >= ROLES.indexOf(role);
export const seesCluster = () => caller.keyspaces === null;

/** The prefixes that the caller can use in a keyspace. */
export const scopesIn = keyspace =>
    (caller.keyspaces ?? [{ name: keyspace }])
        .filter(scope => scope.name === keyspace)
        .map(scope => bytesIn(scope, 'prefix'));
export const covers = (keyspace, key) => scopesIn(keyspace).some(prefix => startsWith(key, prefix));

/** An API key never changes, so one answer is enough. */
export function watchCaller() {
    const source = caller ? { value: caller } : watch('/v1/whoami');
    caller = source.value ?? null;
    return source;
}

export function signIn(key) {
    sessionStorage.setItem(STORED_KEY, key);
    restart();
}

export function signOut(problem = null) {
    sessionStorage.removeItem(STORED_KEY);
    signInProblem = problem;
    document.querySelector('dialog')?.close();
    restart();
}

function refused() {
    requiresKey = true;
    signOut('The API key is wrong, expired or revoked.');
}

function restart() {
    caller = null;
    useKey(sessionStorage.getItem(STORED_KEY), refused);
    forgetSources();
    paint();
}

useKey(sessionStorage.getItem(STORED_KEY), refused);
