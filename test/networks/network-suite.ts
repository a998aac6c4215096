/** End-to-end test of orderer processes that are connected by a given transport provider. */

import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { exitCodes, Failure } from '../../base/failure.ts';
import { auditNetwork } from '../../bench/rest/audit.ts';
import { waitUntilAllVote } from '../../bench/rest/failover.ts';
import { createEnvelopeSigner } from '../../cli/client/envelopes.ts';
import { apiUrl, clientMsp, keyFile, type Provider } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { Client } from '../../client/client.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { isCertified } from './client-load.ts';
import { createNetwork } from './network.ts';

/** Repeats the work after a timeout: an emulated machine may be too slow for the usual limits. */
async function retryOnTimeout<T>(work: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof Failure && error.exitCode === exitCodes.timeout)) throw error;
    }
  }
}

export function networkSuite(provider: Provider, faultModel: FaultModelName): void {
  t.test(
    `${provider} network, ${faultModel}: transactions are certified while the primary is killed and restarted`,
    async (t) => {
      const network = await createNetwork(t, { provider, faultModel });
      const { home, channel, orderers } = network;
      const launch = () => supervise(network).launch(network.orderers, { detached: false });
      const client = new Client({ orderers: orderers.map((id) => apiUrl(network, id)) });
      const makeEnvelope = createEnvelopeSigner({
        key: keyFile(home, 'client'),
        msp: clientMsp,
        channel,
      });
      const certified: string[] = [];
      const certify = async (text: string): Promise<void> => {
        const envelope = makeEnvelope(Buffer.from(text));
        while (!(await isCertified(client, [envelope]))) await sleep(50);
        certified.push(Buffer.from(computeEnvelopeId(nodeCrypto.sha256, envelope)).toString('hex'));
      };

      await launch();
      const primary = await retryOnTimeout(() => waitUntilAllVote(network));
      t.match(await client.cluster(), { provider });
      await certify('one');
      supervise(network).signal(primary, 'SIGKILL');
      while (supervise(network).isRunning(primary)) await sleep(5);
      await certify('two');
      t.strictSame(await launch(), [primary]);
      await retryOnTimeout(() => waitUntilAllVote(network));
      await certify('three');
      const { transactions } = await retryOnTimeout(() => auditNetwork(network, certified));
      t.equal(transactions, certified.length);
    },
  );
}
