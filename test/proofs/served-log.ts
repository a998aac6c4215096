/** Fake orderers that serve a chain together with its real transparency log. */
import type { Test } from 'tap';
import { serveChain } from '../support/served-chain.ts';
import type { SignedChain } from '../support/signed-chain.ts';
import { startTestApi } from '../support/test-api.ts';
import { LogGroup } from './log-group.ts';

/** Starts an API for each consenter. The chain must not grow afterwards. */
export async function serveLog(t: Test, chain: SignedChain) {
  const group = new LogGroup(chain);
  t.teardown(() => group.close());
  const orderers = [];
  for (const member of group.members) {
    const served = serveChain(chain.blocks);
    const { main } = served.port;
    const [status, cluster] = [main.chain(), await main.cluster()];
    Object.assign(main, {
      transparencyLog: member.log,
      chain: () => ({ ...status, lastConfigBlock: chain.config.block }),
      cluster: async () => ({ ...cluster, proofs: true }),
    });
    orderers.push({ ...served, ...member, main, url: (await startTestApi(t, served.port)).url });
  }
  return { group, orderers, urls: orderers.map(({ url }) => url), ids: orderers[0]!.ids };
}
