// Handles users' JSON as text. JSON.parse would round large numbers, reorder members and drop duplicates.
import { escapeAsJson, reveal } from './invisible.js';

const MAX_INDENT_LEVELS = 32;
/** Also matches an escaped backslash, so that the text after it is not taken for an escape. */
const ESCAPES = /\\\\|\\u[dD][89abAB][0-9a-fA-F]{2}\\u[dD][c-fC-F][0-9a-fA-F]{2}|\\u[0-9a-fA-F]{4}/g;

const opens = token => token === '{' || token === '[';
const closes = token => token === '}' || token === ']';

function* tokens(text) {
    const next = /["{}[\]:,]|[^\s"{}[\]:,]+/g;
    for (let match = next.exec(text); match; match = next.exec(text)) {
        // No regular expression for strings: megabytes of escapes would overflow its stack.
        if (match[0] === '"') {
            let end = next.lastIndex;
            while (end < text.length && text[end] !== '"') end += text[end] === '\\' ? 2 : 1;
            next.lastIndex = end + 1;
        }
        yield { token: text.slice(match.index, next.lastIndex), at: match.index };
    }
}

export function isJson(text) {
    try {
        JSON.parse(text);
        return true;
    } catch {
        return false;
    }
}

/**
 * Gives visible characters as they are and invisible ones as escapes, like the verbs (ReadableJson.cs). It stays the
 * same document, but not the same bytes: it is only for showing.
 */
export function readable(text) {
    // Invisible characters are unescaped too, because their neighbours decide how they are shown.
    const plain = text.replace(ESCAPES, escape => {
        const character = JSON.parse(`"${escape}"`);
        return /[\p{Cc}\p{Cs}]/u.test(character) ? escape : JSON.stringify(character).slice(1, -1);
    });
    return reveal(plain, character => (character < ' ' ? character : escapeAsJson(character)));
}

/** Without the white space between its tokens. */
export const compact = text => Array.from(tokens(text), ({ token }) => token).join('');

/** JSON for people. Of a document that was cut it can change only the escapes. */
export function pretty(text) {
    const json = text.replace(/^\ufeff/, '');
    return readable(isJson(json) ? indent(json) : json);
}

/** Changes only the white space of valid JSON. */
export function indent(text) {
    let result = '',
        depth = 0,
        previous;
    for (const { token } of tokens(text)) {
        if (closes(token)) depth--;
        if (previous === ',' || opens(previous) !== closes(token))
            result += '\n' + '  '.repeat(Math.min(depth, MAX_INDENT_LEVELS));
        result += token === ':' ? ': ' : token;
        if (opens(token)) depth++;
        previous = token;
    }
    return result;
}

/**
 * The members of an object by their names, each as JSON without white space; null for any other value. Of repeated
 * names the last counts, as in a query. The text may be cut anywhere: its last member then ends with "…".
 */
export function membersOf(text) {
    if (!/^\s*\{/.test(text)) return null;
    const members = new Map();
    let depth = 0,
        name = null,
        value = '',
        previous;
    for (const { token } of tokens(text)) {
        if (depth === 1 && (token === ',' || token === '}')) {
            if (name !== null) members.set(name, value);
            [name, value] = [null, ''];
        } else if (name !== null) {
            value += token;
        } else if (depth === 1 && token === ':') {
            if (!previous.startsWith('"') || !isJson(previous)) return null;
            name = JSON.parse(previous);
        }
        if (opens(token)) depth++;
        if (closes(token)) depth--;
        previous = token;
    }
    return name === null ? members : members.set(name, `${value}…`);
}

/** Parses JSON, but gives the members with one of the names as their source text. */
export function parseKeeping(text, names) {
    const quoted = names.map(name => `"${name}"`);
    let result = '',
        copied = 0,
        start = null,
        depth = 0,
        previous;
    for (const { token, at } of tokens(text)) {
        if (start === null) {
            if (token === ':' && quoted.includes(previous)) start = at + 1;
        } else if (depth === 0 && (token === ',' || token === '}')) {
            result += text.slice(copied, start) + JSON.stringify(text.slice(start, at));
            copied = at;
            start = null;
        } else if (opens(token)) {
            depth++;
        } else if (closes(token)) {
            depth--;
        }
        previous = token;
    }
    return JSON.parse(result + text.slice(copied));
}
