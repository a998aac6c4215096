/**
 * Two quorums have signed different blocks with one number, because old copies of folders voted
 * again. This orderer then takes no further part in the order, and continues to serve its blocks.
 */
import type { BlockNumber } from '../../ledger/types.ts';
import type { BlocksStage } from '../blocks/blocks.ts';
import {
  blocksPerResponseMax,
  readSignatures,
  signatureRequest,
} from '../blocks/signature-frames.ts';
import { frameKinds } from '../encoding/frame-kinds.ts';
import type { ReplicaRunner } from '../replica/replica-runner.ts';
import type { ChannelDependencies, TurnPort } from './dependencies.ts';
import type { Peers } from './peers.ts';

type AffectedStages = {
  readonly replica: ReplicaRunner;
  readonly blocks: BlocksStage;
  readonly peers: Peers;
  readonly dependencies: ChannelDependencies;
  readonly port: TurnPort;
};

export class ChainConflict {
  /** The number of a certified block that differs from that of the other orderers. */
  number: BlockNumber | undefined;
  readonly #stages: AffectedStages;

  constructor(stages: AffectedStages) {
    this.#stages = stages;
  }

  report(number: BlockNumber): void {
    if (this.number !== undefined) return;
    this.number = number;
    const { replica, dependencies, port } = this.#stages;
    replica.close();
    dependencies.log({
      level: 'error',
      message: 'conflicting chains: this orderer has another certified block than the others',
      number,
    });
    this.#collectEvidence(number).catch(port.onFatal);
  }

  /** Compares the signatures in the ledger with those of the other orderers. */
  async #collectEvidence(number: BlockNumber): Promise<void> {
    const { blocks, peers, dependencies, port } = this.#stages;
    // The chains may have separated earlier.
    const request = signatureRequest(Math.max(1, number + 1 - blocksPerResponseMax));
    const { store, epoch } = dependencies;
    for (const frame of await readSignatures(request, store, epoch.config.consenters))
      blocks.certification.onSignature(peers.self, frame);
    peers.send('all', frameKinds.blockSignature, request);
    port.scheduleTurn();
  }
}
