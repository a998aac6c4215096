/** Orderers that prune their ledgers, each by a retention of its own. */
import t from 'tap';
import { Scenario } from './scenario.ts';

const settings = {
  pruning: 'allowed',
  window: 8,
  checkpointInterval: 4,
  depth: 4,
  blockEnvelopesMax: 10,
  duplicateWindow: 10,
} as const;

for (const [faultModel, n] of [
  ['byzantine', 4],
  ['hybrid', 3],
  ['crash', 3],
] as const) {
  for (const isWiped of [false, true]) {
    const who = isWiped ? 'an orderer with an empty disk' : 'a lagging orderer';
    t.test(
      `pruning: ${who} skips the blocks that the others have pruned in ${faultModel}`,
      async (t) => {
        const retentionBytes = [0, 25_000, 0, 0];
        const scenario = await Scenario.start({
          profile: { faultModel, n, settings, retentionBytes },
        });
        const order = async (blocks: number): Promise<void> => {
          for (let i = 0; i < blocks; i++) {
            scenario.submitToAll(0);
            await scenario.advance(25);
          }
        };
        const lagging = scenario.orderers[n - 1]!;
        await order(5);
        lagging.kill();
        lagging.mayHaveAmnesia = isWiped;
        if (isWiped) lagging.storage.wipe();
        await order(60);
        const [first, second] = scenario.orderers.map(({ servedStore }) => servedStore?.oldest);
        t.ok(first! > second! && second! > 6, `they begin at the blocks ${first} and ${second}`);
        await scenario.recover();
        t.ok(scenario.cluster.eventCounts.get('pruned blocks skipped'));
        t.ok(lagging.servedStore!.oldest >= second!);
      },
    );
  }
}
