// Lists of sagas.
import { get } from '../base/api.js';
import { time, UNKNOWN, words } from '../base/format.js';
import { watch } from '../base/live.js';
import { withQuery } from '../base/route.js';
import { badge, table, text, to } from '../base/widgets.js';

export const ORDER_DEFINITION = 'process_order';

const PAGE_SAGAS = 50;
/** The API ends a page early if it has passed over very many sagas that do not match. */
const MAX_REQUESTS = 4;
/** A list asks every bucket of the index of sagas, so it is read less often than other data. */
const PAUSE_MILLISECONDS = 25_000;

export const isStuck = saga => saga.status.startsWith('stuck');
export const toneOf = saga => (isStuck(saga) ? 'warn' : saga.status === 'completed' ? 'good' : 'plain');
export const statusOf = saga => words(saga.status) + (saga.paused ? ', paused' : '');

/**
 * Watches `{ items, cursor, region, isUnordered }`, newest first. With a cursor there may be more. While another region
 * is silent, the list has only the sagas of this `region`. While the cluster has a node of 0.7.0, the API gives sagas
 * in no order, and it may while their index is rebuilt: the list `isUnordered`, and only its own page is sorted.
 */
export const watchSagas = query =>
    watch(
        withQuery('/v1/sagas', query),
        () =>
            list(query).catch(async error => {
                if (error.code !== 'region_unreachable' || query.region || query.cursor) throw error;
                return list({ ...query, region: (await get('/v1/regions')).regions.find(region => region.isOwn).name });
            }),
        { pause: PAUSE_MILLISECONDS },
    );

async function list(query) {
    const items = [];
    let { cursor } = query;
    for (let requests = 0; requests < MAX_REQUESTS && items.length < PAGE_SAGAS; requests++) {
        const page = await get(withQuery('/v1/sagas', { ...query, cursor, limit: PAGE_SAGAS - items.length }));
        items.push(...page.items);
        cursor = page.cursor;
        if (!cursor) break;
    }
    const sorted = items.toSorted((left, right) => right.startedAt.localeCompare(left.startedAt));
    const isUnordered = sorted.some((saga, index) => saga !== items[index]);
    return { items: sorted, cursor, region: query.region, isUnordered };
}

export const sagaTable = (sagas, whenEmpty) =>
    table(
        sagas,
        [
            { title: 'Saga', cell: saga => to('sagas', { id: saga.id }, text(saga.id)) },
            { title: 'Status', cell: saga => badge(toneOf(saga), statusOf(saga)) },
            { title: 'Definition', cell: saga => text(saga.definition) },
            { title: 'Step', cell: saga => text(saga.step ?? UNKNOWN) },
            { title: 'Reason', kind: 'wide', cell: saga => text(saga.reason ?? UNKNOWN) },
            { title: 'Started', kind: 'number', cell: saga => time(saga.startedAt) },
            { title: 'Last change', kind: 'number', cell: saga => time(saga.updatedAt) },
        ],
        whenEmpty,
    );
