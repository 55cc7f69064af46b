// What the states of its replicas mean for a range. The majority rule is that of `graindb status` (RangeHealth.cs).
import { listed, words } from '../base/format.js';

/** The tone of each health, worst first. */
export const HEALTH = { unavailable: 'bad', unknown: 'bad', 'under-replicated': 'warn', healthy: 'good' };

const CONSEQUENCES = {
    unavailable: 'No majority of its replicas can take a write',
    unknown: 'No replica reports its state',
    'under-replicated': 'It has a majority, but fewer working replicas than it should',
};

export const works = replica => replica.state === 'idle' || replica.state === 'member';

export const isReader = replica => replica.role === 'reader';

/** The transactions that keep keys of the range locked until another region answers. */
export const waitingForRegion = range => (range.undecided ?? []).filter(transaction => !transaction.anchorReachable);

export function healthOf({ replicas, configuration, lacksReplicas, lacksReadersIn }) {
    if (replicas.every(replica => replica.state === 'unreachable')) return 'unknown';
    const working = new Set(replicas.filter(works).map(replica => replica.node));
    const hasMajority = members => members.filter(member => working.has(member.node)).length > members.length / 2;
    // Readers, and a replica that a move is still filling, do not vote. While the voters change, the old and the new
    // ones each need a majority.
    const voters = configuration?.voters.length ? configuration.voters : replicas.filter(replica => !isReader(replica));
    if (!hasMajority(voters) || (configuration?.joint && !hasMajority(configuration.outgoing))) return 'unavailable';
    return replicas.every(works) && !lacksReplicas && !lacksReadersIn ? 'healthy' : 'under-replicated';
}

export function explain(range) {
    const causes = range.replicas
        .filter(replica => !works(replica))
        .map(({ node, state, role }) =>
            state === 'unreachable'
                ? `${node} does not answer`
                : `the ${role === 'reader' ? role : 'replica'} on ${node} is ${words(state)}`,
        )
        .concat((range.lacksReadersIn ?? []).map(region => `${region} has no complete reader`));
    return `${CONSEQUENCES[range.health]}${causes.length > 0 ? `: ${listed(causes)}` : ''}.`;
}

export function leaderOf(range) {
    if (range.family === 'eventual') return 'needs none';
    if (range.health === 'unknown') return 'unknown';
    return range.leader ?? (range.replicas.some(replica => replica.state === 'idle') ? 'none, idle' : 'none');
}

/** Null if the lag of a replica is not known. The API reports 0 then. */
export const lagOf = (range, replicas = range.replicas) =>
    range.leader && replicas.every(replica => replica.state !== 'unreachable')
        ? Math.max(...replicas.map(replica => replica.lag))
        : null;
