// Data that several pages of the cluster show.
import { get } from '../base/api.js';
import { watch } from '../base/live.js';
import { healthOf } from './health.js';
import { recordHeat } from './heat.js';

const member = (source, name) => ({ ...source, value: source.value?.[name] });

export const watchNodes = () => member(watch('/v1/nodes'), 'nodes');
export const watchWarnings = () => member(watch('/v1/nodes'), 'warnings');
export const watchBackups = () => member(watch('/v1/nodes'), 'backups');
export const watchRegions = () => watch('regions', async () => (await get('/v1/regions')).regions);
export const watchOperations = () => watch('operations', async () => (await get('/v1/operations')).operations);

/** Watches the regions unless the nodes are known to be in one. */
export const watchRegionsOf = nodes =>
    nodes.error || new Set(nodes.value?.map(node => node.region)).size > 1 ? watchRegions() : undefined;

export const watchRanges = () =>
    watch('ranges', async () => {
        const { ranges } = await get('/v1/ranges');
        recordHeat(ranges);
        return ranges.map(range => ({ ...range, health: healthOf(range) }));
    });
