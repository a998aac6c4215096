/** Checkpoints that only a faulty orderer knows to be stable when all others restart. */
import t from 'tap';
import type { AttackSetup } from './byzantine/messages.ts';
import { decodeShared, encodeShared } from './byzantine/messages.ts';
import { Scenario } from './scenario.ts';

const checkpointSequence = 8;

for (const [faultModel, n] of [
  ['byzantine', 4],
  ['hybrid', 3],
] as const) {
  t.test(
    `checkpoint: its signers continue from it after a power cut (${faultModel})`,
    async (t) => {
      let liar: AttackSetup | undefined;
      let isSilent = false;
      const lagging = n - 1;
      /** Keeps its checkpoint to itself, and leaves one backup out of the last sequence before it. */
      const attack = (setup: AttackSetup) => {
        liar = setup;
        return {
          transformSent(to: number, message: Parameters<AttackSetup['send']>[1]) {
            const isCheckpoint = (['checkpoint', 'stable-checkpoint'] as const).some((kind) =>
              decodeShared(setup, message, kind),
            );
            const isLeftOut = to === lagging && setup.getReplica()!.accepted >= checkpointSequence;
            return isSilent || isCheckpoint || isLeftOut ? [] : [message];
          },
        };
      };
      const scenario = await Scenario.start({
        profile: { faultModel, n },
        attacks: new Map([[0, attack]]),
      });
      for (let sequence = 1; sequence <= checkpointSequence; sequence++) {
        if (sequence === checkpointSequence)
          for (let peer = 1; peer < lagging; peer++) scenario.cluster.stallLink(peer, lagging, 400);
        scenario.submitToAll(1);
        await scenario.waitUntil('the block is certified', () => scenario.height > sequence, 1);
        await scenario.advance(sequence < checkpointSequence ? 100 : 0);
      }
      const isStable = () => scenario.replicaOf(0).lowWatermark === checkpointSequence;
      await scenario.waitUntil('the liar has a certificate', isStable, 1);
      const certificate = scenario.replicaOf(0).stableCheckpoint;
      t.equal(scenario.replicaOf(1).lowWatermark, 0);

      isSilent = true;
      for (const orderer of scenario.orderers) orderer.kill(false);
      await scenario.advance(500);
      // Each correct orderer is shown the certificate while it is too alone to decide anything again.
      await scenario.startAndWait(0);
      for (let id = 1; id < n; id++) {
        await scenario.startAndWait(id);
        await scenario.waitUntil(
          'it is connected',
          () => scenario.channelOf(0).transport.isConnected(id),
          1,
        );
        liar!.send(id, encodeShared(liar!, { kind: 'stable-checkpoint', certificate }));
        await scenario.advance(500);
      }
      scenario.orderers[0]!.kill();
      scenario.submitToAll(lagging);
      await scenario.waitUntil(
        'the order continues',
        () => scenario.heightOf(lagging) > 1 + checkpointSequence,
      );
    },
  );
}
