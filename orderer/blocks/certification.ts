/**
 * The way of an assembled block into the ledger: it is signed (`block-signer.ts`), certified
 * (`certifier.ts`) and appended, and then the ledger has it on disk. Blocks from state transfer are
 * appended here, too. Next step: `deliver/deliver.ts` notifies readers.
 *
 * That happens at once if a client or reader waits for the block (`signature-demand.ts`), and
 * otherwise within a few ticks (`signing-pace.ts`). So a client may get its answer while blocks before
 * its own still lack signatures, and its block is not in the ledger yet. The certificate of its block
 * covers those blocks too, by the hash chain.
 */
import { strict as assert } from 'node:assert';
import { encodeBlockPrefix, encodeBlockSuffix } from '../../ledger/block.ts';
import { certificateMetadata } from '../../ledger/certificate.ts';
import type { NewBlock } from '../../ledger/store-interface.ts';
import type { Assembly, Reference, ReplicaId, Sequence } from '../consensus/types.ts';
import type { Services } from '../services/services.ts';
import type { DecidedBlock } from './assembler.ts';
import { BlockSigner, type SignerDependencies } from './block-signer.ts';
import { Certifier, type CertifierDependencies, type CertifierOptions } from './certifier.ts';
import { SignatureDemand } from './signature-demand.ts';
import { SigningPace, type SigningPaceOptions } from './signing-pace.ts';

export type CertificationOptions = CertifierOptions & SigningPaceOptions & { readonly n: number };

export type CertificationDependencies = Omit<
  CertifierDependencies,
  'blockSigner' | 'onInvalidSignature'
> &
  Pick<SignerDependencies, 'signing'> &
  Pick<Services, 'store' | 'bufferPool'> & {
    readonly port: CertificationPort;
  };

export interface CertificationPort {
  /** The block of this sequence is certified. It comes once, before `onAppended`. Earlier blocks may still lack their certificates. */
  onCertified(sequence: Assembly): void;
  /** The block of this sequence, and all before it, are certified and in the ledger. */
  onAppended(sequence: Assembly): void;
  /** All blocks up to this sequence are certified and durable here. */
  onDurable(sequence: Sequence): void;
  /** Sends a frame with this replica's signature. */
  sendSignature(to: readonly ReplicaId[] | 'all', frame: Uint8Array): void;
  /** Tells the other orderers which signatures this one needs at once. */
  sendDemand(frame: Uint8Array): void;
  onInvalidSignature(replica: ReplicaId): void;
  /** Calls `advance` soon. */
  scheduleTurn(): void;
  /** True if this replica may have forgotten what it signed. It then signs no blocks. */
  isRecovering(): boolean;
}

/** A sequence whose block is not in the ledger yet. */
type Unappended = {
  readonly sequence: Assembly;
  /** True if it has a request with `wait=certified` at this orderer. */
  readonly isAwaited: boolean;
  isCertified: boolean;
};

/**
 * The ledger delays a write until it has many blocks, but the window of sequences moves on only when blocks are durable.
 * So the write begins when this share of the window waits for it, with or without blocks. The rest is room for a
 * checkpoint interval, and for the sequences that are decided during the write.
 */
const undurableShareMax = 3 / 8;

export class Certification {
  readonly #undurableMax: number;
  readonly #dependencies: CertificationDependencies;
  readonly demand: SignatureDemand;
  readonly signer: BlockSigner;
  readonly #pace: SigningPace;
  readonly #certifier: Certifier;
  /** Oldest first. */
  readonly #unappended: Unappended[] = [];
  /** Sequences that are certified and not durable, oldest first. */
  readonly #undurable: Assembly[] = [];
  /** Number of blocks up to the newest one that a response has reported as certified. */
  #answeredHeight = 0;
  /** True after an event that may let a block advance. Most turns of the channel have none. */
  #hasNews = false;
  /** Unsubscribes from the ledger, which outlives this stage. */
  readonly close: () => void;

  constructor(options: CertificationOptions, dependencies: CertificationDependencies) {
    const { store, port } = dependencies;
    this.#dependencies = dependencies;
    this.#undurableMax = undurableShareMax * options.window;
    const demand = new SignatureDemand(options.n, options.self, (replica) => {
      if (replica === options.self) port.sendDemand(demand.encode());
      this.signer.onDemandChange();
      this.#hasNews = true;
      port.scheduleTurn();
    });
    this.demand = demand;
    this.signer = new BlockSigner(options.self, { ...dependencies, demand });
    this.#pace = new SigningPace(options);
    this.#certifier = new Certifier(
      options,
      { ...dependencies, blockSigner: this.signer, onInvalidSignature: port.onInvalidSignature },
      store.height,
    );
    this.close = store.onDurable(() => this.#reportDurable());
  }

  /** True while there is work that depends on ticks. */
  get isBusy(): boolean {
    return this.signer.isBusy || this.#certifier.uncertifiedCount > 0;
  }

  /** Number of certified blocks. The ledger has them within a few ticks, or when a reader waits. */
  get certifiedHeight(): number {
    return Math.max(this.#answeredHeight, this.#dependencies.store.height);
  }

  /** The blocks that are decided and not in the ledger, ascending. */
  get uncertifiedBlocks(): DecidedBlock[] {
    return this.#certifier.uncertifiedBlocks;
  }

  /** A recovering replica does not sign. */
  addBlock(block: DecidedBlock, effective: readonly Reference[]): void {
    const origins = effective.map(({ origin }) => origin);
    const isRecovering = this.#dependencies.port.isRecovering();
    this.#certifier.addBlock(block, isRecovering ? undefined : this.signer.add(block, origins));
    this.#pace.onBlock(block.data.length);
    // All clients wait for the next epoch, which begins when its config block is certified.
    if (block.lastConfigBlock === block.number) this.#pace.endInterval();
  }

  /** Adds the next sequence, after its block if it has one. `isAwaited`: a client waits for its certificate. */
  addSequence(sequence: Assembly, isAwaited: boolean): void {
    this.#hasNews = true;
    const last = this.#unappended.at(-1)?.sequence.sequence ?? -1;
    if (sequence.sequence <= last) assert.fail('sequences are added in order');
    this.#unappended.push({ sequence, isAwaited, isCertified: false });
  }

  /** A state transfer has passed all sequences that were added. */
  forgetSequences(): void {
    this.#unappended.length = 0;
    this.#undurable.length = 0;
  }

  /** See `Certifier.onSignature`. */
  onSignature(from: ReplicaId, frame: Uint8Array): ReturnType<Certifier['onSignature']> {
    this.#hasNews = true;
    return this.#certifier.onSignature(from, frame);
  }

  /** A device has made signatures of this replica. */
  onOwnSignatures(): void {
    this.#hasNews = true;
  }

  /** Signs the blocks without demand, and sends their signatures. */
  signAll(): void {
    this.#hasNews = true;
    this.signer.signAll();
  }

  /** Signs the blocks without demand if that is due, and sends signatures again that may be lost. */
  tick(clockMs: number): void {
    // The ledger may also have got blocks from another orderer, or have skipped pruned ones.
    this.#hasNews = true;
    if (this.#pace.tick(clockMs)) this.signAll();
    for (const { to, frame } of this.#certifier.tick())
      this.#dependencies.port.sendSignature(to, frame);
    this.demand.tick();
  }

  /** Signs, certifies and appends blocks as far as demand and signatures allow. */
  advance(): void {
    if (!this.#hasNews) return;
    this.#hasNews = false;
    this.signer.signUrgent();
    this.#appendCertified();
    this.#certifyAwaited();
  }

  /** Appends blocks to the ledger, up to the first that lacks a certificate. */
  #appendCertified(): void {
    const { bufferPool, port, store } = this.#dependencies;
    for (let next = this.#certifier.takeCertified(); next; next = this.#certifier.takeCertified()) {
      const { block, signatures } = next;
      const metadata = certificateMetadata(block.metadataValue, signatures, block.lastConfigBlock);
      const { number, headerHash, envelopeIds } = block;
      const prefix = encodeBlockPrefix(block.header, block.data.length);
      const parts = [prefix, block.data, encodeBlockSuffix(metadata)];
      store.append({ number, headerHash, envelopeIds, parts });
      bufferPool.release(block.buffer);
    }
    this.#dependencies.signatureFile?.flush();
    for (let next = this.#unappended[0]; next !== undefined; next = this.#unappended[0]) {
      if (next.sequence.height > store.height) break;
      this.#unappended.shift();
      this.#undurable.push(next.sequence);
      if (!next.isCertified) this.#reportCertified(next);
      port.onAppended(next.sequence);
    }
    this.#reportDurable();
  }

  /** Certifies the blocks for which clients wait, although an earlier block keeps them out of the ledger. */
  #certifyAwaited(): void {
    for (const next of this.#unappended) {
      if (!next.isAwaited || next.isCertified) continue;
      if (!this.#certifier.tryCertify(next.sequence.height - 1)) return;
      this.#dependencies.signatureFile?.flush();
      this.#answeredHeight = next.sequence.height;
      this.#reportCertified(next);
    }
  }

  #reportCertified(unappended: Unappended): void {
    unappended.isCertified = true;
    this.#dependencies.port.onCertified(unappended.sequence);
  }

  #reportDurable(): void {
    const { store, port } = this.#dependencies;
    const { durableHeight } = store;
    let last: Assembly | undefined;
    while (this.#undurable[0] !== undefined && this.#undurable[0].height <= durableHeight) {
      last = this.#undurable.shift();
    }
    if (last !== undefined) port.onDurable(last.sequence);
    if (this.#undurable.length >= this.#undurableMax) store.writeNow();
  }

  /**
   * Appends a certified block from another orderer, which the caller has verified. Own blocks up to
   * it need no more signatures.
   */
  append(block: NewBlock): void {
    const { store, bufferPool } = this.#dependencies;
    this.#hasNews = true;
    store.append(block);
    for (const skipped of this.#certifier.skipTo(store.height)) {
      // A restart has displaced it. Its clients must not be told that it is certified.
      if (store.conflictsWith(skipped)) this.forgetSequences();
      bufferPool.release(skipped.buffer);
    }
  }
}
