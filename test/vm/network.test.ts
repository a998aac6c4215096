import { networkSuite } from '../networks/network-suite.ts';

// An emulated machine is slow: a correct primary must not be replaced for that, and ticks must leave time for work.
process.env['VERBATIM_TICK_MS'] = '100';
process.env['VERBATIM_VIEW_TIMEOUT_MS'] = '10000';
networkSuite('verbs', 'crash');
