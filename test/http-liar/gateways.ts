/** Real gateways in the process of the search. One asks only correct orderers, and each run starts another. */
import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { clientMsp, keyFile } from '../../cli/network/home.ts';
import { CoordinationClient } from '../../coordination/client/client.ts';
import { connectToNode } from '../../coordination/connection/node-connection.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { keepGateway, textOf } from '../coordination/service.ts';
import { type LiarNetwork, waitUntil, witnessIds } from './network.ts';
import type { Use } from './uses.ts';

function startGateway(network: LiarNetwork, key: string, urls: readonly string[]) {
  const signer = loadIdentity(key);
  const creator = serializedIdentity(clientMsp, signer.publicKeyPem);
  const credentials = { crypto: fastestCrypto, genesis: network.genesis, signer, creator };
  const orderers = urls.map((url) => connectToNode(url, 'main'));
  const kept = keepGateway(
    network,
    { credentials, connect: () => orderers[0]! },
    {
      orderers,
      probes: orderers.map((orderer) => (signal) => orderer.state(signal)),
      snapshotFolder: mkdtempSync(network.path('snapshots-')),
    },
  );
  const whyNotServing = () =>
    kept.gateways.length > 0 ? kept.gateways.at(-1)!.view.readiness.whyNotServing : 'it starts';
  async function withClient<T>(work: (client: CoordinationClient) => Promise<T>): Promise<T> {
    await waitUntil('a gateway serves', () => !whyNotServing()).catch(() =>
      assert.fail(`the gateway does not serve: ${whyNotServing()}`),
    );
    const gateways = [(await kept.whenServing()).address];
    const client = await CoordinationClient.connect({ gateways, sessionTimeoutMs: 60_000 });
    return work(client).finally(() => client.close());
  }
  return { ...kept, withClient };
}

export type RunningGateway = ReturnType<typeof startGateway>;

/** It has a key of its own, and has created the node `/counter`. */
export async function startCorrectGateway(network: LiarNetwork): Promise<RunningGateway> {
  const key = network.path('gateway.pem');
  await network.succeed(`network writers add --new ${key}`);
  const gateway = startGateway(network, key, witnessIds.map(network.urlOf));
  await gateway.withClient((client) => client.create('/counter', '0'));
  return gateway;
}

/** Enough for a snapshot in the chain, if the channel allows pruning. */
const writeCount = 16;

/** A new gateway serves the current tree, its writes take effect once, and neither gateway accuses the other. */
export const useGateway =
  (correct: RunningGateway): Use =>
  async (network, underLie) => {
    const before = Number(await correct.withClient((client) => client.add('/counter')));
    correct.logged.length = 0;
    const { logged } = await underLie(async () => {
      const added = startGateway(network, keyFile(network.home, 'client'), network.urls);
      const work = async (client: CoordinationClient): Promise<void> => {
        assert.equal(
          Number(textOf(await client.get('/counter'))),
          before,
          'it serves another tree',
        );
        for (let left = writeCount; left > 0; left--) await client.add('/counter');
      };
      await added.withClient(work).finally(added.stop);
      return added;
    });
    const after = Number(await correct.withClient((client) => client.add('/counter')));
    assert.equal(after, before + writeCount + 1, 'writes are lost or doubled');
    // A liar can lead a new gateway into an abandoned chain, which it leaves before it serves.
    const error = [...logged, ...correct.logged].find(
      ({ level, message }) => level === 'error' && message !== 'chain was restored',
    );
    assert(error === undefined, `a gateway logs: ${error?.message}: ${error?.['why']}`);
  };
