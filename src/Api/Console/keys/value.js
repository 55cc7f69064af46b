// Shows a value: JSON indented, text as it is, other bytes as hex, and only the beginning of a large one.
import { decode, hexOf } from '../base/bytes.js';
import { h } from '../base/dom.js';
import { size } from '../base/format.js';
import { pretty, readable } from '../base/json.js';
import { badge, code, empty, note, text as shortText } from '../base/widgets.js';
import { MAX_SHOWN_BYTES } from './store.js';

const MAX_HEX_BYTES = 4096;
const BYTES_PER_LINE = 16;

export const isJsonType = contentType => /[/+]json\s*(;|$)/i.test(contentType);

/** Null for bytes that are no readable text. */
export function textOf(bytes, isCut) {
    const text = decode(bytes, isCut);
    return text === null || /[^\P{Cc}\t\n\r]/u.test(text) ? null : text;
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
    return row.value64
        ? h('span.muted', `${size(Math.floor((row.value64.length * 3) / 4))}, not text`)
        : h('code', shortText(previewText(row)));
}

function previewText({ json, value, contentType }) {
    const beginning = (json ?? value ?? '').slice(0, MAX_SHOWN_BYTES);
    return json || isJsonType(contentType) ? readable(beginning) : beginning;
}

const hexDump = bytes =>
    Array.from({ length: Math.ceil(bytes.length / BYTES_PER_LINE) }, (_, index) => {
        const offset = index * BYTES_PER_LINE;
        const line = bytes.subarray(offset, offset + BYTES_PER_LINE);
        return `${offset.toString(16).padStart(4, '0')}  ${Array.from(line, hexOf)
            .join(' ')
            .padEnd(3 * BYTES_PER_LINE)} ${String.fromCharCode(...line).replace(/[^ -~]/g, '.')}`;
    }).join('\n');
