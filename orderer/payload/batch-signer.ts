/**
 * Signs the batches of this orderer, so that others can forward them (`provenance.ts`). Where nobody
 * verifies that signature on arrival, a small batch leaves without it: nearly all are ordered before
 * anyone has to forward them. It is signed when a peer requests it, or when it is late.
 */
import { unsignedBatchProtocolMin } from '../encoding/protocol-versions.ts';
import { type Batch, encodeBatchId, isSigned, writeSignature } from './batch.ts';
import type { StoredBatch } from './batch-store.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';
import { isOriginSigned, maySignLate } from './provenance.ts';

/** The signature of a larger batch takes a small share of its time. */
const unsignedBytesMax = 32 << 10;
/** The age at which a batch is late. Its holders need the signature three ticks after that. */
const lateTicks = 2;
/** All batches are signed for this long after a request: its sender may be refusing unsigned ones. */
const signingTicksMax = 100;

export class BatchSigner {
  readonly #options: PayloadOptions;
  readonly #dependencies: PayloadDependencies;
  /** True if all peers were connected at the last tick, and support unsigned batches. */
  #areAllPeersReady = false;
  #signingTicks = 0;

  constructor(options: PayloadOptions, dependencies: PayloadDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /** Signs a batch that is about to leave. Returns true instead if its signature can follow later. */
  signOrPostpone(batch: Batch): boolean {
    if (!isOriginSigned(this.#options.faultModel)) return false;
    const isSmall = batch.bytes.length <= unsignedBytesMax && !batch.isConfig;
    if (isSmall && this.#areAllPeersReady && this.#signingTicks === 0) return true;
    this.#sign(batch);
    return false;
  }

  /** Call before any batch is sent to a peer that has requested it. */
  onRequested({ batch, owesSignature }: StoredBatch): void {
    if (!owesSignature) return;
    this.#signingTicks = signingTicksMax;
    this.#sign(batch);
  }

  /** Signs the late ones of these batches, and returns them: send them again. */
  tick(unordered: Iterable<StoredBatch>): StoredBatch[] {
    this.#signingTicks = Math.max(0, this.#signingTicks - 1);
    this.#areAllPeersReady = maySignLate(this.#options) && this.#checkPeers();
    const late: StoredBatch[] = [];
    for (const stored of unordered) {
      if (!stored.owesSignature || stored.ageTicks < lateTicks) continue;
      stored.owesSignature = false;
      this.#sign(stored.batch);
      late.push(stored);
    }
    return late;
  }

  #checkPeers(): boolean {
    const { transport } = this.#dependencies;
    for (let peer = 0; peer < this.#options.n; peer++) {
      if (peer === this.#options.self) continue;
      if (!transport.isConnected(peer)) return false;
      if (transport.peerInfo(peer).protocol < unsignedBatchProtocolMin) return false;
    }
    return true;
  }

  #sign(batch: Batch): void {
    if (isSigned(batch)) return;
    const batchId = encodeBatchId(this.#options.epoch, batch.reference);
    writeSignature(batch, this.#dependencies.signer.sign(batchId));
  }
}
