// What the states of its replicas mean for a range. Rules and words are those of `graindb status` (RangeHealth.cs),
// and test/Console/cases/shared.json holds both to them.
import { listed, words } from '../base/format.js';

/** The tone of each health, worst first. */
export const HEALTH = { unavailable: 'bad', degraded: 'warn', healthy: 'good' };

const CONSEQUENCES = {
    unavailable: 'No majority of its replicas can take a write',
    degraded: 'It has a majority, but fewer working replicas than it should',
};

export const works = replica => replica.state === 'idle' || replica.state === 'member';

export const isReader = replica => replica.role === 'reader';

/** The transactions that keep keys of the range locked until another region answers. */
export const waitingForRegion = range => (range.undecided ?? []).filter(transaction => !transaction.anchorReachable);

export function healthOf({ replicas, configuration, lacksReplicas, lacksReadersIn }) {
    const working = new Set(replicas.filter(works).map(replica => replica.node));
    const hasMajority = members => members.filter(member => working.has(member.node)).length > members.length / 2;
    // Readers, and a replica that a move is still filling, do not vote. While the voters change, the old and the new
    // ones each need a majority.
    const voters = configuration?.voters.length ? configuration.voters : replicas.filter(replica => !isReader(replica));
    if (!hasMajority(voters) || (configuration?.joint && !hasMajority(configuration.outgoing))) return 'unavailable';
    return replicas.every(works) && !lacksReplicas && !lacksReadersIn ? 'healthy' : 'degraded';
}

const severity = range => Object.keys(HEALTH).indexOf(range.health);

/** An idle range reports no number of keys, and can have data. Every database has `cache`, and few use it. */
function interest({ keyspace, keys }) {
    if (keyspace.startsWith('system.')) return 1;
    if (keys > 0) return 4;
    if (keyspace === 'cache') return 0;
    return keys === 0 ? 2 : 3;
}

/** Sorts the worst ranges first, and among equals those with the data of users. */
export const byAttention = (left, right) =>
    severity(left) - severity(right) ||
    waitingForRegion(right).length - waitingForRegion(left).length ||
    interest(right) - interest(left) ||
    left.id - right.id;

export function explain(range) {
    const causes = range.replicas
        .filter(replica => !works(replica))
        .map(({ node, state, role }) =>
            state === 'unreachable'
                ? `${node} does not respond`
                : `the ${role === 'reader' ? role : 'replica'} on ${node} is ${words(state)}`,
        )
        .concat((range.lacksReadersIn ?? []).map(region => `${region} has no complete reader`));
    return `${CONSEQUENCES[range.health]}${causes.length > 0 ? `: ${listed(causes)}` : ''}.`;
}

export function leaderOf(range) {
    if (range.family === 'eventual') return 'needs none';
    if (range.replicas.every(replica => replica.state === 'unreachable')) return 'unknown';
    return range.leader ?? (range.replicas.some(replica => replica.state === 'idle') ? 'none, idle' : 'none');
}

/** Null if the lag of a replica is not known. The API reports 0 then. */
export const lagOf = (range, replicas = range.replicas) =>
    range.leader && replicas.every(replica => replica.state !== 'unreachable')
        ? Math.max(...replicas.map(replica => replica.lag))
        : null;
