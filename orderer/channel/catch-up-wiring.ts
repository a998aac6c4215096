/** Connects `catch-up/` to the stages of a channel, which continue from the state that it fetches. */

import { CatchUp } from '../catch-up/catch-up.ts';
import type { CheckpointCertificate } from '../consensus/types.ts';
import type { ChannelDependencies, TurnPort } from './dependencies.ts';
import type { Stages } from './stages.ts';

export function createCatchUp(
  stages: Stages,
  dependencies: ChannelDependencies,
  port: TurnPort,
): CatchUp {
  const { blocks, conflict, epochHandover, ownBatches, payload, peers, replica } = stages;
  const { epoch, log } = dependencies;

  async function installState(
    certificate: CheckpointCertificate,
    state: Uint8Array,
  ): Promise<void> {
    // The next epoch may have taken over the duplicate window.
    if (port.isClosed()) return;
    log({ level: 'info', message: 'caught up', height: certificate.height });
    const isValid = await blocks.installState(certificate, state);
    if (!isValid || port.isClosed()) return;
    const dropped = payload.life.onStateTransfer(certificate.sequence);
    payload.dropObsoleteBeforeSigning(dropped);
    // An own batch may have been stale in one of the skipped sequences.
    if (epoch.config.settings.strictBlocks)
      stages.admission.resubmitter.add(ownBatches.takeBack(dropped));
    ownBatches.onStateTransfer((batch) => blocks.state.canTakeEffect(batch));
    const { lastConfigBlock } = blocks.state.chain;
    const isEpochEnd = lastConfigBlock > epoch.config.block;
    if (isEpochEnd) epochHandover.schedule(lastConfigBlock);
    replica.input({ kind: 'caught-up', certificate, obsolete: dropped, isEpochEnd });
    port.scheduleTurn();
  }

  return new CatchUp({
    ...dependencies,
    peers: peers.others,
    port: {
      stateAt: (sequence) => blocks.stateAt(sequence),
      append: (block) => stages.append(block),
      mustWait: dependencies.isEpochInDoubt,
      onInvalidBlocks: (peer) => {
        if (conflict.number === undefined) peers.ban(peer, 'wrong-blocks');
      },
      onConflict: (number) => conflict.report(number),
      onCaughtUp: (certificate, state) => {
        installState(certificate, state).catch(port.onFatal);
      },
    },
  });
}
