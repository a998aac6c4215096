/** Real orderers whose uplinks `tc` limits. It counts bytes; `measure-links.ts` measures the times. */
import t from 'tap';
import { startClients } from '../networks/hosted-clients.ts';
import { ids, startHostedNetwork } from '../networks/hosted-network.ts';
import { skipReason } from '../support/network-namespaces.ts';

t.test(
  'narrow links: each orderer gets about one copy of a batch',
  { skip: skipReason() },
  async (t) => {
    const network = await startHostedNetwork(t);
    await network.waitUntilReady();
    const countBytes = (): number =>
      ids.reduce((sum, id) => sum + network.hostOf(id).countSentBytes(), 0);
    for (const id of ids) network.hostOf(id).limitUplink(20);
    for (const load of [
      { clients: 8, bytes: 100_000, count: 48 },
      { clients: 2, bytes: 1_000_000, count: 4 },
    ]) {
      const before = countBytes();
      const { latenciesMs } = await startClients(network, 2, load).results;
      t.equal(latenciesMs.length, load.count);
      const copies = (countBytes() - before) / (3 * load.count * load.bytes);
      // The headers of packets take a tenth, and a process that lacks CPU time fetches some batches again.
      t.ok(copies > 1 && copies < 1.5, `${copies} times the needed bytes`);
    }
  },
);
