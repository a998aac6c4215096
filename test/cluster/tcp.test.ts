import { networkSuite } from '../networks/network-suite.ts';

networkSuite('tcp', 'hybrid');
