// What the answer of /v1/regions means.
import { duration, listed } from '../base/format.js';

/** Readers are always a little behind. From this age on, something holds them up. */
export const LATE_SECONDS = 15;

export const isCutOff = regions => regions.length > 1 && regions.every(region => region.isOwn || !region.reachable);

/**
 * One row for the readers that a region has of one home, the latest first. `seconds` is null if their age is not known.
 */
export const lagsOf = regions =>
    regions
        .flatMap(region =>
            region.readers.map(lag => ({
                ...lag,
                region: region.name,
                seconds: (lag.lagMs ?? null) === null ? null : lag.lagMs / 1000,
                isHomeSilent: regions.some(home => home.name === lag.from && !home.reachable),
            })),
        )
        .sort((left, right) => (right.seconds ?? Number.MAX_VALUE) - (left.seconds ?? Number.MAX_VALUE));

export const toneOfLag = ({ seconds, isHomeSilent }) =>
    seconds === null ? 'bad' : isHomeSilent || seconds >= LATE_SECONDS ? 'warn' : 'good';

/**
 * Returns `[tone, clause]` for each thing that is wrong. A silent region explains the lag of its readers, and of the
 * readers of its ranges.
 */
export function findingsOf(regions) {
    const silent = regions.filter(region => !region.reachable).map(region => region.name);
    const findings = [];
    if (isCutOff(regions))
        findings.push(['bad', `region ${regions.find(region => region.isOwn).name} reaches no other region`]);
    else if (silent.length > 0)
        findings.push([
            'bad',
            silent.length === 1 ? `region ${silent[0]} does not respond` : `regions ${listed(silent)} do not respond`,
        ]);
    const worst = lagsOf(regions).find(lag => !silent.includes(lag.region) && !lag.isHomeSilent);
    if (worst?.seconds === null)
        findings.push(['bad', `some readers of ${worst.from} in ${worst.region} report no state`]);
    else if (worst && toneOfLag(worst) === 'warn')
        findings.push(['warn', `region ${worst.region} is ${duration(worst.seconds)} behind ${worst.from}`]);
    return findings;
}
