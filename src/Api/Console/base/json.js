// Handles users' JSON as text. JSON.parse would round large numbers, reorder members and drop duplicates.
const MAX_INDENT_LEVELS = 32;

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
