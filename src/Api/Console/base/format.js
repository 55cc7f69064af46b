// Numbers with their units, and times. A figure that is not known is a dash, never 0.
export const UNKNOWN = '–';

const BYTE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
const SECONDS_PER_UNIT = { ms: 0.001, s: 1, m: 60, h: 3600, d: 86_400 };
const COUNTER_DIGITS = 4;

const known = format => value => (value === null || value === undefined ? UNKNOWN : format(value));

export const number = known(value =>
    value.toLocaleString('en', { maximumFractionDigits: value < 10 ? 1 : 0 }).replaceAll(',', '\u202f'),
);
export const count = (value, one, many = `${one}s`) => `${number(value)} ${value === 1 ? one : many}`;
export const percent = known(share => `${number(share * 100)}\u00a0%`);
export const rate = known(perSecond => `${number(perSecond)}/s`);

export const size = known(bytes => {
    const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), BYTE_UNITS.length - 1);
    return `${number(bytes / 1024 ** power)}\u00a0${BYTE_UNITS[power]}`;
});

export const duration = known(seconds => {
    const [length, unit] =
        seconds < 1 ? [0.001, 'ms'] : seconds < 120 ? [1, 's'] : seconds < 7200 ? [60, 'min'] : [3600, 'h'];
    return `${number(seconds / length)}\u00a0${unit}`;
});

/** Reads a duration of the API, like "8250ms". */
export const secondsOf = text => parseInt(text, 10) * SECONDS_PER_UNIT[text.replace(/^\d+/, '')];

/** In UTC, like the logs of the nodes. */
export const exactTime = at => new Date(at).toISOString().replace('T', ' ').replace('Z', ' UTC');
export const time = at => exactTime(at).replace(/\.\d+/, '');
export const timeOfDay = at => time(at).replace(/^\S+ /, '');
export const timeOfVersion = version => exactTime(parseInt(version.slice(0, -COUNTER_DIGITS), 16));

/** "stuckForward" becomes "stuck forward". */
export const words = name => name.replace(/[A-Z]/g, letter => ` ${letter.toLowerCase()}`);
export const listed = items => new Intl.ListFormat('en-GB').format(items);
export const shorten = (text, length) =>
    text.length > length ? `${text.slice(0, length).replace(/[\ud800-\udbff]$/, '')}…` : text;
