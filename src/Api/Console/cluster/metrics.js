// Latency and errors of recent requests: the difference between two readings of a histogram in /metrics.
export const METRIC = 'graindb_operation_duration_seconds';

const WINDOW_MILLISECONDS = 62_000;
const QUANTILE = 0.99;
/** The codes of ErrorTable.cs that are not the caller's fault. */
const FAILURES = new Set([
    'unavailable',
    'outcome_unknown',
    'overloaded',
    'memory_full',
    'internal',
    'corruption',
    'region_unreachable',
]);
/** Callers can ask the first three to wait, and the overview itself lists sagas. */
const LEFT_OUT = new Set(['saga_find', 'saga_history', 'order_get', 'saga_list']);

function parseBuckets(exposition) {
    const buckets = new Map();
    for (const [, labels, value] of exposition.matchAll(new RegExp(`^${METRIC}_bucket\\{(.*?)\\} (\\S+)`, 'gm'))) {
        const { operation, code, le } = Object.fromEntries(
            Array.from(labels.matchAll(/(\w+)="([^"]*)"/g), match => match.slice(1)),
        );
        if (!LEFT_OUT.has(operation))
            buckets.set(labels, {
                operation,
                code,
                bound: le === '+Inf' ? Infinity : Number(le),
                count: Number(value),
            });
    }
    return buckets;
}

/** `p99` is the upper bound of its bucket; null without requests. */
function summarize(buckets) {
    const sum = matches => buckets.filter(matches).reduce((total, bucket) => total + bucket.count, 0);
    const requests = sum(bucket => bucket.bound === Infinity);
    const bounds = [...new Set(buckets.map(bucket => bucket.bound))].sort((left, right) => left - right);
    return {
        requests,
        errors: sum(bucket => bucket.bound === Infinity && FAILURES.has(bucket.code)),
        p99: requests > 0 ? bounds.find(bound => sum(bucket => bucket.bound === bound) >= QUANTILE * requests) : null,
    };
}

/** Adds a reading to the previous result. After the first one the window has 0 `seconds`. */
export function addReading(previous, exposition, at) {
    const buckets = parseBuckets(exposition);
    // Counters that went down belong to a process that has restarted since.
    const isComparable = reading =>
        [...reading.buckets].every(([labels, { count }]) => buckets.get(labels)?.count >= count);
    const readings = [
        ...(previous?.readings ?? []).filter(
            reading => at - reading.at <= WINDOW_MILLISECONDS && isComparable(reading),
        ),
        { at, buckets },
    ];
    const recent = [...buckets].map(([labels, bucket]) => ({
        ...bucket,
        count: bucket.count - (readings[0].buckets.get(labels)?.count ?? 0),
    }));
    const names = [...new Set(recent.filter(bucket => bucket.count > 0).map(bucket => bucket.operation))].sort();
    return {
        readings,
        seconds: Math.round((at - readings[0].at) / 1000),
        total: summarize(recent),
        operations: names.map(name => ({ name, ...summarize(recent.filter(bucket => bucket.operation === name)) })),
    };
}
