import { networkSuite } from '../networks/network-suite.ts';

// An emulated machine is slow: a correct primary must not be replaced for that.
process.env['VERBATIM_VIEW_TIMEOUT_MS'] = '10000';
networkSuite('verbs', 'crash');
