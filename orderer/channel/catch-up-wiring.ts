/** Connects `catch-up/` to the stages of a channel, which continue from the state that it fetches. */

import type { NewBlock } from '../../ledger/store-interface.ts';
import type { Admission } from '../admission/admission.ts';
import type { OwnBatches } from '../admission/own-batches.ts';
import type { BlocksStage } from '../blocks/blocks.ts';
import { CatchUp } from '../catch-up/catch-up.ts';
import type { CheckpointCertificate } from '../consensus/types.ts';
import type { EpochHandover } from '../epoch/epoch-handover.ts';
import type { PayloadStage } from '../payload/payload.ts';
import type { ReplicaRunner } from '../replica/replica-runner.ts';
import type { ChainConflict } from './chain-conflict.ts';
import type { ChannelDependencies, TurnPort } from './dependencies.ts';
import type { Peers } from './peers.ts';

type AffectedStages = {
  readonly admission: Admission;
  readonly blocks: BlocksStage;
  readonly conflict: ChainConflict;
  readonly epochHandover: EpochHandover;
  readonly ownBatches: OwnBatches;
  readonly payload: PayloadStage;
  readonly peers: Peers;
  readonly replica: ReplicaRunner;
  append(block: NewBlock): void;
};

export function createCatchUp(
  stages: AffectedStages,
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
