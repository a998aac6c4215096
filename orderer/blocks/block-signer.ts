/**
 * Signs decided blocks, and sends the signatures: at once to the orderers that wait for them
 * (`signature-demand.ts`), and at a later tick to the others (`signing-pace.ts`). A block without
 * demand is not signed before that tick. A replica signs a block only after the decision, so signatures
 * made in different views can be combined. Next step: `certifier.ts` collects a quorum.
 */

import { joinBytes } from '../../ledger/allocate-bytes.ts';
import { type SignerName, signedBytes, signerHeader } from '../../ledger/certificate.ts';
import { epochNonce } from '../../ledger/epoch-nonce.ts';
import type { BlockSignature } from '../../ledger/types.ts';
import type { ReplicaId } from '../consensus/types.ts';
import type { Services } from '../services/services.ts';
import type { SigningQueue } from '../signing/signing-queue.ts';
import type { SignatureDemand } from './signature-demand.ts';
import { type SignedBlock, signatureFrame } from './signature-frames.ts';

export type SignerDependencies = {
  readonly signing: Pick<SigningQueue, 'sign'>;
  readonly store: Pick<Services['store'], 'height'>;
  /** Each signature names the epoch by this ID. */
  readonly epoch: { readonly id: Uint8Array };
  readonly signatories: readonly SignerName[];
  readonly demand: Pick<SignatureDemand, 'isUrgent'>;
  readonly port: {
    sendSignature(to: readonly ReplicaId[] | 'all', frame: Uint8Array): void;
  };
};

/** A signature that this replica has made, or will make. */
export type OwnSignature = {
  readonly block: SignedBlock;
  /** Of the batches in the block. */
  readonly origins: readonly ReplicaId[];
  isRequested: boolean;
  signature: BlockSignature | undefined;
  /** The peers that get it as soon as it is made. */
  dueTo: readonly ReplicaId[];
  /** The peers that get it later. */
  owedTo: readonly ReplicaId[];
};

const noPeers: readonly ReplicaId[] = [];

export class BlockSigner {
  readonly #self: ReplicaId;
  readonly #others: readonly ReplicaId[];
  readonly #dependencies: SignerDependencies;
  readonly #nonce: Uint8Array;
  /** Those of the blocks since the last `signAll`, oldest first. */
  #recent: OwnSignature[] = [];
  /** How many of them were compared with the present demand. */
  #comparedCount = 0;

  constructor(self: ReplicaId, dependencies: SignerDependencies) {
    this.#self = self;
    this.#others = [...dependencies.signatories.keys()].filter((peer) => peer !== self);
    this.#dependencies = dependencies;
    this.#nonce = epochNonce(dependencies.epoch.id);
  }

  /** True while a later tick may have signatures to send. */
  get isBusy(): boolean {
    return this.#recent.length > 0;
  }

  add(block: SignedBlock, origins: readonly ReplicaId[]): OwnSignature {
    const own = {
      block,
      origins,
      isRequested: false,
      signature: undefined,
      dueTo: noPeers,
      owedTo: this.#others,
    };
    this.#recent.push(own);
    return own;
  }

  /** Has the block signed, unless that was done before. Undefined while a device makes the signature. */
  sign(own: OwnSignature): BlockSignature | undefined {
    if (!own.isRequested) this.#request(own);
    return own.signature;
  }

  /**
   * A device that lags behind skips the blocks that the others have certified without it. A peer that lacks their
   * signatures gets the certificate on request.
   */
  #request(own: OwnSignature): void {
    const { signatories, signing, store } = this.#dependencies;
    const name = signatories[this.#self]!;
    const consenter = name.creator === undefined ? name.id : 0;
    const identifierHeader = signerHeader(name, this.#nonce);
    const { number, metadataValue, headerDer } = own.block;
    own.isRequested = true;
    signing.sign(
      signedBytes(metadataValue, identifierHeader, headerDer, joinBytes),
      (signature) => {
        own.signature = { consenter, identifierHeader, signature };
        this.#send(own, own.dueTo);
      },
      () => number >= store.height,
    );
  }

  onDemandChange(): void {
    this.#comparedCount = 0;
  }

  /** Signs the blocks for which an orderer waits, and sends the signatures to those that do. */
  signUrgent(): void {
    const { demand } = this.#dependencies;
    while (this.#comparedCount < this.#recent.length) {
      const own = this.#recent[this.#comparedCount++]!;
      const waiting: ReplicaId[] = [];
      const others: ReplicaId[] = [];
      for (const peer of own.owedTo)
        (demand.isUrgent(peer, own.origins) ? waiting : others).push(peer);
      own.owedTo = others;
      this.#send(own, waiting);
      if (demand.isUrgent(this.#self, own.origins)) this.sign(own);
    }
  }

  /** Signs all blocks, and sends all signatures that are still owed. */
  signAll(): void {
    for (const own of this.#recent) {
      this.sign(own);
      this.#send(own, own.owedTo);
    }
    this.#recent = [];
    this.#comparedCount = 0;
  }

  #send(own: OwnSignature, to: readonly ReplicaId[]): void {
    if (to.length === 0) return;
    const signature = this.sign(own);
    if (signature === undefined) {
      own.dueTo = [...own.dueTo, ...to];
      return;
    }
    const frame = signatureFrame(own.block, signature, false);
    this.#dependencies.port.sendSignature(to.length === this.#others.length ? 'all' : to, frame);
  }
}
