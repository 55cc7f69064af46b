// Converts between bytes and text. In fields, addresses and lists a key is its "name": its text, with \xNN for each
// byte that could not be seen.
import { reveal } from './invisible.js';

const strict = { fatal: true, ignoreBOM: true };

export const utf8 = text => new TextEncoder().encode(text);
export const hexOf = byte => byte.toString(16).padStart(2, '0');
export const fromBase64 = text =>
    Uint8Array.from(atob(text.replaceAll('-', '+').replaceAll('_', '/')), character => character.charCodeAt(0));
export const toBase64 = bytes =>
    btoa(String.fromCharCode(...bytes))
        .replaceAll('+', '-')
        .replaceAll('/', '_')
        .replaceAll('=', '');
export const startsWith = (bytes, prefix) => prefix.every((byte, index) => bytes[index] === byte);

/** Null if the bytes are not UTF-8. Bytes that were cut may end within a character. */
export function decode(bytes, isCut = false) {
    try {
        return new TextDecoder('utf-8', strict).decode(bytes, { stream: isCut });
    } catch {
        return null;
    }
}

/** Reads a member that the API gives as text or as base64, like `key` and `key64`. */
export const bytesIn = (row, member) => (row[`${member}64`] ? fromBase64(row[`${member}64`]) : utf8(row[member] ?? ''));

export function nameOf(bytes) {
    const escape = byte => `\\x${hexOf(byte)}`;
    const text = decode(bytes);
    if (text === null)
        return String.fromCharCode(...bytes).replace(/[^ -~]|\\/g, character => escape(character.charCodeAt(0)));
    const asBytes = character => Array.from(utf8(character), escape).join('');
    return reveal(text.replace(/\\(?=x[0-9a-fA-F]{2})|^ | $/g, asBytes), asBytes);
}

export const bytesOf = name =>
    Uint8Array.from(
        name.split(/\\x([0-9a-fA-F]{2})/).flatMap((part, index) => (index % 2 ? parseInt(part, 16) : [...utf8(part)])),
    );

export function compare(left, right) {
    const at = left.findIndex((byte, index) => byte !== right[index]);
    return at < 0 || at >= right.length ? left.length - right.length : left[at] - right[at];
}

/** The first key after all keys with the prefix; empty if there is none. */
export function endOfPrefix(prefix) {
    const end = prefix.slice(0, prefix.findLastIndex(byte => byte < 0xff) + 1);
    if (end.length > 0) end[end.length - 1]++;
    return end;
}
