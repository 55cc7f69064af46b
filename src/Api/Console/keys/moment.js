// The moment as of which keys are read.
import { h } from '../base/dom.js';
import { badge, text, to } from '../base/widgets.js';

const VERSION = /^[0-9a-f]{16}$/i;
const TIME = /^(\d{4}-\d\d-\d\d)(?:(?:T|\s+)(\d\d?):(\d\d)(:\d\d(?:\.\d{1,7})?)?)?\s*(?:UTC|Z|([+-]\d\d:\d\d))?$/i;

export const MOMENT_ADVICE =
    '"As of" needs a version, or a time such as 2030-01-31 12:00. A time is in UTC, unless it ends like +01:00.';

/** What the API takes for a version or a time that a person has typed; null if it is neither. */
export function momentOf(typed) {
    if (VERSION.test(typed)) return typed.toLowerCase();
    const [, date, hour = '0', minute = '00', seconds = ':00', offset = 'Z'] = TIME.exec(typed) ?? [];
    const moment = `${date} ${hour.padStart(2, '0')}:${minute}${seconds}${offset}`;
    // Date.parse takes February 30 for a day in March, and 24:00 for the next day.
    const isReal = new Date(`${date}T00:00Z`).toJSON()?.startsWith(date) && hour < 24;
    return isReal && Date.parse(moment.replace(' ', 'T')) >= 0 ? moment : null;
}

/** Says that a card shows the past. `parameters` are those of its address. */
export const pastNotice = parameters =>
    (parameters.at ?? parameters.asOf) &&
    h(
        'p.row',
        badge('warn', 'the past'),
        h('span', 'As of ', text((parameters.at ?? parameters.asOf).replace(/Z$/, ' UTC'))),
        to('keys', { ...parameters, asOf: null, at: null, cursor: null }, 'Show the present'),
    );
