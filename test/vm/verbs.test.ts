/**
 * Runs the suites of all providers over `verbs`. They share one process, since each process takes
 * half a minute to start in the emulated machine.
 */

import { rdmaTransport } from '../../orderer/transport/rdma-transport.ts';
import { channelsSuite } from '../conformance/channels.ts';
import { linkSuite } from '../conformance/link.ts';
import { linkSizesSuite } from '../conformance/link-sizes.ts';
import { processSuite } from '../conformance/processes.ts';
import { providerSuite } from '../conformance/provider.ts';
import { registerCount, transportSuite } from '../conformance/transport.ts';
import { wakeUpSuite } from '../conformance/wake-ups.ts';
import { nicAddress } from '../support/test-addresses.ts';
import { createTransportGroup } from '../support/transport-group.ts';

providerSuite('verbs', nicAddress);
linkSuite('verbs', nicAddress);
wakeUpSuite('verbs', nicAddress);
transportSuite('verbs', (n) => {
  const { options, close } = createTransportGroup('verbs', n, registerCount);
  return { transport: (self) => rdmaTransport(options[self]!), end: close };
});
channelsSuite('verbs');
linkSizesSuite('verbs');
processSuite('verbs');
