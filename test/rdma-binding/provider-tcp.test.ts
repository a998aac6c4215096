import { linkSuite } from '../conformance/link.ts';
import { providerSuite } from '../conformance/provider.ts';
import { wakeUpSuite } from '../conformance/wake-ups.ts';
import { loopbackAddress } from '../support/test-addresses.ts';

providerSuite('tcp', loopbackAddress);
linkSuite('tcp', loopbackAddress);
wakeUpSuite('tcp', loopbackAddress);
