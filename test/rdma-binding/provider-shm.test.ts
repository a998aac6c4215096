import { linkSuite } from '../conformance/link.ts';
import { providerSuite } from '../conformance/provider.ts';
import { wakeUpSuite } from '../conformance/wake-ups.ts';
import { socketPaths } from '../support/socket-paths.ts';

const makeAddress = socketPaths();
providerSuite('shm', makeAddress);
linkSuite('shm', makeAddress);
wakeUpSuite('shm', makeAddress);
