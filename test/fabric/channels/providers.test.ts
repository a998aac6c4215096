import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { ProviderNetwork } from '../support/provider-network.ts';

t.test('Fabric on shm: an orderer changes from TCP to shared memory, and back', async (t) => {
  const parent = await makeTempFolder(t);
  // Longer than the path of a socket may be.
  const name = 'sockets'.padEnd(200, 's');
  const shm = { provider: 'shm', socketFolder: join(parent, name) } as const;
  // Two folders on this path are missing, so the fourth orderer cannot listen at first.
  const missing = join(await makeTempFolder(t), 'missing');
  const late = { ...shm, socketFolder: join(missing, name) };
  const network = await ProviderNetwork.start(t, [shm, shm, shm, late]);
  const fourthOnTcp = (...pair: number[]): string => (pair.includes(4) ? 'tcp' : 'shm');
  await network.untilConnected(fourthOnTcp);
  await network.order(t, 4, 'over TCP');

  symlinkSync(parent, missing);
  await network.untilConnected(() => 'shm');
  await network.order(t, 4, 'over shared memory');

  await network.restart(4, { provider: 'tcp' });
  await network.untilConnected(fourthOnTcp);
  await network.order(t, 4, 'over TCP again');
});
