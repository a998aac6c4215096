/** The floods of `flood-suite.ts` in the fault model `byzantine`, and what an orderer keeps during one. */
import t from 'tap';
import { floodSuite, pruned } from './flood-suite.ts';
import { Scenario } from './scenario.ts';

floodSuite('byzantine');

t.test(
  'stale batches: an orderer keeps the blocks in which it must search for its envelopes (B67)',
  async (t) => {
    const settings = { ...pruned, window: 8, checkpointInterval: 4, blockEnvelopesMax: 10 };
    const scenario = await Scenario.start({ profile: { settings, retentionBytes: [0, 0, 0, 0] } });
    const { cluster } = scenario;
    const oldestBlocks = () => scenario.orderers.map(({ servedStore }) => servedStore!.oldest);
    for (const peer of [0, 2, 3]) cluster.stallLink(1, peer, 1200);
    scenario.submit(1);
    for (let block = 0; block < 60; block++) {
      void scenario.clients.submitNew(scenario.orderers[0]!, 10);
      await scenario.advance(20);
    }
    t.ok(oldestBlocks()[0]! > 1, 'the others have pruned');
    await scenario.waitUntilCertified();
    t.equal(cluster.checker.envelopes, 601);
    await scenario.waitUntil('it prunes, too', () => oldestBlocks()[1]! > 1);
  },
);
