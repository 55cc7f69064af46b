import { describe } from 'node:test';
import { accessCases } from './cases/access.js';
import { clusterCases } from './cases/cluster.js';
import { dashboardCases } from './cases/dashboard.js';
import { foreignCases } from './cases/foreign.js';
import { keyCases } from './cases/keys.js';
import { logicCases } from './cases/logic.js';
import { proxyCases } from './cases/proxy.js';
import { regionCases } from './cases/regions.js';
import { sagaCases } from './cases/sagas.js';
import { searchCases } from './cases/search.js';
import { silenceCases } from './cases/silence.js';
import { tableCases } from './cases/table.js';
import { start, startLazily, startRegions, startWeighted } from './support/scenario.js';

describe('without a browser', logicCases);
describe('in Chromium', () => {
    startLazily(start);
    accessCases();
    keyCases();
    tableCases();
    searchCases();
    sagaCases();
    silenceCases();
    proxyCases();
    clusterCases(); // last, because it kills the nodes
});
describe('without API keys', foreignCases);
describe('with weights', () => {
    startLazily(startWeighted);
    dashboardCases();
});
describe('with regions', () => {
    startLazily(startRegions);
    regionCases();
});
