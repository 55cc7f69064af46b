// The versions of a key on a time line.
import { get } from '../base/api.js';
import { h } from '../base/dom.js';
import { exactTime } from '../base/format.js';
import { watch } from '../base/live.js';
import { caller, seesCluster } from '../base/session.js';
import { card, empty, loaded, note, text, to } from '../base/widgets.js';
import { MAX_SHOWN_BYTES, urlOf } from './store.js';
import { valuePreview } from './value.js';

const PAGE_VERSIONS = 20;

/** `shown` is the value on the screen, if there is one. */
export function historyCard(parameters, shown) {
    const { keyspace, key, older, versions } = parameters;
    // A history comes with its values. So it is read again only when the key has changed, and that of a large value
    // only on request.
    if (shown?.length > MAX_SHOWN_BYTES && !versions)
        return card(
            'Versions',
            h('p', to('keys', { ...parameters, versions: true }, 'Load the versions of this large value')),
        );
    const url = urlOf('history', keyspace, key, { limit: PAGE_VERSIONS, cursor: older });
    const source = watch(url, () => get(url, ['json']), { polls: false, revision: shown?.version });
    return card(
        'Versions',
        loaded(source, history => [
            history.versions.length === 0
                ? empty('No versions are kept.')
                : h(
                      'ol.timeline',
                      history.versions.map(row =>
                          h(
                              'li.plain',
                              { 'aria-current': row.version === shown?.version && 'true' },
                              to('keys', { ...parameters, at: row.version }, h('time', exactTime(row.time))),
                              h('div', valuePreview(row), history.versions.some(each => each.writer) && writerOf(row)),
                          ),
                      ),
                  ),
            h(
                'p.row',
                older && to('keys', { ...parameters, older: null }, 'Newest'),
                history.cursor && to('keys', { ...parameters, older: history.cursor }, 'Older'),
            ),
            history.versions.some(row => !row.writer) &&
                note(
                    caller.name === null
                        ? 'GrainDb knows who wrote a version only if the request had an API key. ' +
                              'This node requires none.'
                        : 'A version has no writer if it came without an API key, for example from a saga.',
                ),
        ]),
    );
}

function writerOf({ writer }) {
    if (!writer) return note('writer not recorded');
    const id = h('code', writer.id);
    return note(
        writer.name
            ? ['by ', h('strong', text(writer.name)), ', API key ', id]
            : [seesCluster() ? 'by the revoked API key ' : 'by API key ', id],
    );
}
