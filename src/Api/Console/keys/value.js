// Shows a value: JSON indented, text as it is, other bytes as hex, and only the beginning of a large one.
import { decode, fromBase64, hexOf, utf8 } from '../base/bytes.js';
import { h } from '../base/dom.js';
import { size } from '../base/format.js';
import { escapeAsJson, reveal } from '../base/invisible.js';
import { compact, pretty, readable } from '../base/json.js';
import { badge, code, empty, note, text as shortText } from '../base/widgets.js';
import { MAX_SHOWN_BYTES } from './store.js';

const MAX_HEX_BYTES = 4096;
const BYTES_PER_LINE = 16;
/** What a row of a table or list shows of a value. */
const PREVIEW_HEX_BYTES = 32;
const PREVIEW_CHARACTERS = 4096;
const CONTROLS = /[^\P{Cc}\t\n\r]/u;

export const isJsonType = contentType => /[/+]json\s*(;|$)/i.test(contentType);

/** Null for bytes that are no readable text. */
export function textOf(bytes, isCut) {
    const text = decode(bytes, isCut);
    return text === null || CONTROLS.test(text) ? null : text;
}

export function valueView({ bytes, length, contentType }) {
    if (length === 0) return empty('The value is empty.');
    const text = textOf(bytes.subarray(0, MAX_SHOWN_BYTES), length > MAX_SHOWN_BYTES);
    const shown = text === null ? MAX_HEX_BYTES : MAX_SHOWN_BYTES;
    return h(
        'div.stack',
        text === null
            ? h('pre.hex', { tabindex: 0 }, hexDump(bytes.subarray(0, shown)))
            : code(isJsonType(contentType) ? pretty(text) : text),
        length > shown && note(`The first ${size(shown)} of ${size(length)}.`),
    );
}

/** The beginning of a value in a row of the API, in one line. */
export function valuePreview(row) {
    if (row.deleted) return h('span', badge('plain', 'deleted'));
    if (row.value64) {
        const bytes = fromBase64(row.value64.slice(0, 4 * PREVIEW_HEX_BYTES));
        return hexPreview(bytes, Math.floor((row.value64.replace(/=+$/, '').length * 3) / 4));
    }
    if (row.json) return h('code', shortText(readable(compact(row.json.slice(0, PREVIEW_CHARACTERS)))));
    if (!row.value) return h('span.muted', 'empty');
    // The API gives all bytes that are UTF-8 as a string, also 00 00 00 01.
    const beginning = row.value.slice(0, PREVIEW_CHARACTERS);
    if (CONTROLS.test(beginning)) return hexPreview(utf8(beginning), utf8(row.value).length);
    return h('code', shortText(inOneLine(isJsonType(row.contentType) ? readable(beginning) : beginning)));
}

/** Text with escapes for its line breaks and its other invisible characters, and for a space at either end. */
export const inOneLine = text =>
    reveal(text.slice(0, PREVIEW_CHARACTERS), escapeAsJson).replace(/^ | $/g, escapeAsJson);

/** `bytes` are the beginning of a value of this length. */
export const hexPreview = (bytes, length) => [
    h('span.muted', `${size(length)} as hex: `),
    h('code', Array.from(bytes.subarray(0, PREVIEW_HEX_BYTES), hexOf).join(' '), length > PREVIEW_HEX_BYTES && '…'),
];

const hexDump = bytes =>
    Array.from({ length: Math.ceil(bytes.length / BYTES_PER_LINE) }, (_, index) => {
        const offset = index * BYTES_PER_LINE;
        const line = bytes.subarray(offset, offset + BYTES_PER_LINE);
        return `${offset.toString(16).padStart(4, '0')}  ${Array.from(line, hexOf)
            .join(' ')
            .padEnd(3 * BYTES_PER_LINE)} ${String.fromCharCode(...line).replace(/[^ -~]/g, '.')}`;
    }).join('\n');
