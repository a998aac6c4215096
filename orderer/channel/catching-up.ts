/** Connects catch-up to the stages: it gives them fetched blocks, and the state after a transfer. */
import type { NewBlock } from '../../ledger/store/store.ts';
import type { OwnBatches } from '../admission/own-batches.ts';
import type { BlocksStage } from '../blocks/blocks.ts';
import { CatchUp } from '../catch-up/catch-up.ts';
import type { Trace } from '../consensus/trace.ts';
import type { CheckpointCertificate } from '../consensus/types.ts';
import type { DeliverService } from '../deliver/deliver.ts';
import type { EpochHandover } from '../epoch/epoch-handover.ts';
import type { PayloadStage } from '../payload/payload.ts';
import type { ReplicaRunner } from '../replica/replica-runner.ts';
import type { ChainConflict } from './chain-conflict.ts';
import type { ChannelDependencies, TurnPort } from './dependencies.ts';
import type { Peers } from './peers.ts';

type CatchUpStages = {
  readonly ownBatches: OwnBatches;
  readonly payload: PayloadStage;
  readonly replica: ReplicaRunner;
  readonly blocks: BlocksStage;
  readonly deliver: DeliverService;
  readonly peers: Peers;
  readonly conflict: ChainConflict;
  readonly epochHandover: EpochHandover;
};

export function createCatchUp(
  stages: CatchUpStages,
  dependencies: ChannelDependencies,
  port: TurnPort,
  trace: Trace | undefined,
): CatchUp {
  const { ownBatches, payload, replica, blocks, peers, conflict, epochHandover } = stages;
  const { epoch, crypto, configs, genesis, blockVerifier, store, bufferPool, transport, log } =
    dependencies;

  async function installState(
    certificate: CheckpointCertificate,
    state: Uint8Array,
  ): Promise<void> {
    log({ level: 'info', message: 'caught up', height: certificate.height });
    const isValid = await blocks.installState(certificate, state);
    if (!isValid || port.isClosed()) return;
    const dropped = payload.findObsolete();
    ownBatches.onStateTransfer(({ origin, incarnation, number }) =>
      blocks.state.canTakeEffect(origin, incarnation, number),
    );
    payload.settle(dropped, certificate.sequence);
    const { lastConfigBlock } = blocks.state.chain;
    const isEpochEnd = lastConfigBlock > epoch.config.block;
    if (isEpochEnd) epochHandover.schedule(lastConfigBlock);
    replica.input({ kind: 'caught-up', certificate, obsolete: dropped, isEpochEnd });
    port.scheduleTurn();
  }

  return new CatchUp({
    context: { crypto, configs, genesis },
    blockVerifier,
    store,
    bufferPool,
    transport,
    peers: peers.others,
    log,
    trace,
    onFatal: port.onFatal,
    port: {
      stateAt: (sequence) => blocks.stateAt(sequence),
      append: (block) => appendFetched(stages, block),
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

/** Appends a certified block from another orderer, which the caller has verified. */
export function appendFetched({ blocks, deliver }: CatchUpStages, block: NewBlock): void {
  blocks.append(block);
  deliver.notifySubscribers();
}
