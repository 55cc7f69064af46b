import { after, before, describe } from 'node:test';
import { accessCases } from './cases/access.js';
import { clusterCases } from './cases/cluster.js';
import { keyCases } from './cases/keys.js';
import { logicCases } from './cases/logic.js';
import { regionCases } from './cases/regions.js';
import { sagaCases } from './cases/sagas.js';
import { start, startRegions, stop } from './support/scenario.js';

describe('without a browser', logicCases);
describe('in Chromium', () => {
    before(start);
    after(stop);
    accessCases();
    keyCases();
    sagaCases();
    clusterCases(); // last, because it kills the nodes
});
describe('with regions', () => {
    before(startRegions);
    after(stop);
    regionCases();
});
