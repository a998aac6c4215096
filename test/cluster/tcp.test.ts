import { networkSuite } from '../conformance/network.ts';

networkSuite('tcp', 'hybrid');
