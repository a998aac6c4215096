import t from 'tap';
import { initNetwork } from '../../cli/network/create-network.ts';
import {
  addMissingAddresses,
  createSettings,
  readSettings,
} from '../../cli/network/orderer-settings.ts';

t.test('orderer settings: the others get the addresses of a 17th orderer', async (t) => {
  const options = { channel: 'main', orderers: 1, basePort: 8001, provider: 'tcp' } as const;
  const network = await initNetwork(t.testdir(), {
    ...options,
    writers: 'anyone',
    durability: 'sync',
    faultModel: 'byzantine',
  });
  const before = readSettings(network, 1);
  await addMissingAddresses(network, createSettings(before, network, 16));
  t.strictSame(readSettings(network, 1), before, 'they have those of the first sixteen');
  const added = createSettings(before, network, 17);
  await addMissingAddresses(network, added);
  const after = readSettings(network, 1);
  t.equal(after.api.endpoints?.[17], 'http://127.0.0.1:8017');
  t.type(after.transport.addresses?.[17], 'string');
  t.strictSame(after.transport, added.transport);
  t.match(after, before);
});
