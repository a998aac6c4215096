/**
 * Turns decisions into certified blocks and appends them to the ledger. Each decided sequence
 * passes three stages, once and in order: it is assembled, its block is certified, and the ledger
 * has it on disk. Blocks from state transfer and repair are appended here, too. Next step:
 * `deliver/deliver.ts` notifies readers.
 *
 * Only assembly happens at once. A block is signed and certified at once if a client or reader waits
 * for it, and otherwise after the next tick (`signature-demand.ts`). Without readers, a client gets
 * its answer before its block is appended, and even while earlier blocks still lack signatures. The
 * certificate of its block covers those blocks too, by the hash chain.
 */
import { strict as assert } from 'node:assert';
import { encodeBlockPrefix, encodeBlockSuffix } from '../../ledger/block.ts';
import { certificateMetadata } from '../../ledger/certificate.ts';
import type { NewBlock } from '../../ledger/store/store.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import type {
  Assembly,
  CheckpointCertificate,
  Decision,
  Digest,
  Reference,
  ReplicaId,
  Sequence,
} from '../consensus/types.ts';
import { toHex } from '../encoding/bytes.ts';
import type { Batch } from '../payload/batch.ts';
import type { Services } from '../services/services.ts';
import type { DecidedBlock } from './assembler.ts';
import { Assembler, type AssemblerDependencies, type AssemblyResult } from './assembler.ts';
import { BlockSigner } from './block-signer.ts';
import { Certifier, type CertifierDependencies, type CertifierOptions } from './certifier.ts';
import { ChannelState } from './channel-state.ts';
import { DuplicateWindow, readNewestEnvelopeIds } from './duplicate-window.ts';
import { SignatureDemand } from './signature-demand.ts';

export type BlocksOptions = CertifierOptions & {
  readonly n: number;
  readonly checkpointInterval: number;
  readonly duplicateWindow: number;
  readonly blockEnvelopesMax: number;
};

export type BlocksDependencies = AssemblerDependencies &
  Pick<CertifierDependencies, 'signatories' | 'equivocationDetector' | 'trace'> &
  Pick<Services, 'store' | 'signer' | 'random' | 'afterAnswers'> & { readonly port: BlocksPort };

/** The result of a sequence. `state` is empty unless it can become a checkpoint. */
export type AssembledSequence = Required<Assembly> & {
  readonly block:
    | { readonly number: BlockNumber; readonly hash: Digest; readonly timeMs: number }
    | undefined;
  /** True if envelopes were left out because the chain had them already. */
  readonly hasDuplicates: boolean;
  /** Why the config in this sequence is invalid, if it is. */
  readonly rejection?: AssemblyResult['rejection'];
};

export interface BlocksPort {
  getBatch(digest: Digest): Batch | undefined;
  /** The next decided sequence needs the payload of these batches. */
  onMissing(references: readonly Reference[]): void;
  /** Returns the stages of this sequence for which clients of this orderer wait. */
  onAssembled(sequence: AssembledSequence): {
    readonly decided: boolean;
    readonly certified: boolean;
  };
  /** The block of a sequence for which a client waits is certified. Called before `onAppended`. */
  onCertified(sequence: AssembledSequence): void;
  /** The block of this sequence, and all before it, are certified and in the ledger. */
  onAppended(sequence: AssembledSequence): void;
  /** All blocks up to this sequence are certified and durable here. */
  onDurable(sequence: Sequence): void;
  /** Sends a frame with this replica's signature. */
  sendSignature(to: readonly ReplicaId[] | 'all', frame: Uint8Array): void;
  /** Tells the other orderers which signatures this one needs at once. */
  sendDemand(frame: Uint8Array): void;
  onInvalidSignature(replica: ReplicaId): void;
  /** Sends the frames of this turn now. */
  flush(): void;
  /** Calls `advance` soon. */
  scheduleTurn(): void;
  /** True if this replica may have forgotten what it signed. It then signs no blocks. */
  isRecovering(): boolean;
  /**
   * The ledger has another certified block with this number. Nothing more is assembled, because the
   * order no longer continues this chain.
   */
  onConflict(number: BlockNumber): void;
  /** Resolves when a damaged block can be read again. */
  waitForRepair(number: number): Promise<void>;
}

export class BlocksStage {
  readonly #options: BlocksOptions;
  readonly #dependencies: BlocksDependencies;
  /** Envelope IDs of the newest blocks → (block, index). */
  readonly duplicates: DuplicateWindow;
  readonly #assembler: Assembler;
  readonly demand: SignatureDemand;
  readonly signer: BlockSigner;
  readonly #certifier: Certifier;
  #state: ChannelState;
  /** Sequences that are assembled and not certified, oldest first. */
  readonly #uncertified: AssembledSequence[] = [];
  /** Those of them for whose certificate a client of this orderer waits. */
  readonly #awaited: AssembledSequence[] = [];
  /** Sequences that are certified and not durable, oldest first. */
  readonly #undurable: AssembledSequence[] = [];
  /** Encoded channel states after sequences that can become checkpoints. */
  readonly #states = new Map<Sequence, Uint8Array>();
  /** The newest rebuild of the duplicate window, and the state that it is for. */
  #rebuild: { readonly state: ChannelState; readonly done: Promise<void> } | undefined;
  /**
   * The state that the duplicate window belongs to. Nothing is assembled until it is the current
   * one.
   */
  #rebuiltFor: ChannelState | undefined;
  #hasConflict = false;
  /** True if blocks may be signed or certified that could not at the last attempt. */
  #hasNews = false;
  /** True from the decision or certificate for which a client waits until its answer is written. */
  #isAnswering = false;
  /** Number of blocks up to the newest one whose certificate a client was told of. */
  #answeredHeight = 0;
  /** Unsubscribes from the ledger, which outlives this stage. */
  readonly close: () => void;
  /** Chain heights after the newest sequences, by sequence mod 2W. */
  readonly #heights: Float64Array;

  constructor(options: BlocksOptions, dependencies: BlocksDependencies, state: ChannelState) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#state = state;
    // After a restart, peers can request this state.
    this.#states.set(state.sequence, state.encode());
    this.#heights = new Float64Array(2 * options.window);
    const { bulk, store, port } = dependencies;
    this.duplicates = new DuplicateWindow(bulk, options.duplicateWindow, options.blockEnvelopesMax);
    this.#assembler = new Assembler(dependencies, this.duplicates, () => this.#state);
    const demand = new SignatureDemand(options.n, options.self, (replica) => {
      if (replica === options.self) port.sendDemand(demand.encode());
      this.signer.onDemandChange();
      this.#hasNews = true;
      port.scheduleTurn();
    });
    this.demand = demand;
    this.signer = new BlockSigner(options.self, { ...dependencies, demand }, store.height);
    this.#certifier = new Certifier(
      options,
      { ...dependencies, blockSigner: this.signer, onInvalidSignature: port.onInvalidSignature },
      store.height,
    );
    this.close = store.onDurable(() => this.#reportDurable());
  }

  /** Rebuilds the duplicate window from the ledger. Must complete before the first decision. */
  start(): Promise<void> {
    const state = this.#state;
    if (this.#rebuild?.state !== state)
      this.#rebuild = { state, done: this.#rebuildDuplicates(state) };
    return this.#rebuild.done;
  }

  async #rebuildDuplicates(state: ChannelState): Promise<void> {
    const { store, bulk, port } = this.#dependencies;
    const knownHeight = await this.#getKnownHeight();
    const range = { from: knownHeight, to: state.chain.height, max: this.#options.duplicateWindow };
    const newest = await readNewestEnvelopeIds(range, store, bulk, (number) =>
      port.waitForRepair(number),
    );
    // State transfer may have installed a newer state meanwhile, which has a rebuild of its own.
    if (state !== this.#state) return;
    // The duplicate window of this state was pruned. State transfer installs a newer state.
    if (newest === undefined) return;
    const isContinuous = (newest[0]?.number ?? range.to) === knownHeight;
    if (!isContinuous) this.duplicates.clear();
    this.duplicates.addBlocks(newest);
    this.#rebuiltFor = state;
  }

  /**
   * The duplicate window is complete below this height. 0 if it is empty, or if the newest block
   * that it covers is not in the chain.
   */
  async #getKnownHeight(): Promise<number> {
    if (this.#rebuiltFor === undefined) return 0;
    const last = await this.#dependencies.store.numberOf(this.#rebuiltFor.chain.tip);
    return last === undefined ? 0 : last + 1;
  }

  get state(): ChannelState {
    return this.#state;
  }

  /** The chain's height after a sequence; 0 for one more than 2W sequences ago. */
  heightAt(sequence: Sequence): number {
    const { sequence: newest, chain } = this.#state;
    if (sequence >= newest) return chain.height;
    if (sequence <= newest - this.#heights.length) return 0;
    return this.#heights[sequence % this.#heights.length] as number;
  }

  /** True while there is work that depends on ticks. */
  get isBusy(): boolean {
    return (
      this.signer.isBusy || this.#certifier.uncertifiedCount > 0 || this.#assembler.waitingCount > 0
    );
  }

  /** Number of certified blocks. The ledger has them after the next tick, or when a reader waits. */
  get certifiedHeight(): number {
    return Math.max(this.#answeredHeight, this.#dependencies.store.height);
  }

  /**
   * The encoded channel state after a checkpoint's sequence. The checkpoint contains its digest.
   */
  stateAt(sequence: Sequence): Uint8Array | undefined {
    return this.#states.get(sequence);
  }

  /** Drops the states below a stable checkpoint. */
  forgetStatesBelow(sequence: Sequence): void {
    for (const older of this.#states.keys()) if (older < sequence) this.#states.delete(older);
  }

  addDecision(decision: Decision): void {
    this.#assembler.add(decision);
  }

  /** See `Certifier.onSignature`. */
  onSignature(from: ReplicaId, frame: Uint8Array): ReturnType<Certifier['onSignature']> {
    this.#hasNews = true;
    return this.#certifier.onSignature(from, frame);
  }

  /** Signs the blocks for which nobody waits, and sends signatures again that may be lost. */
  tick(): void {
    this.signer.signAll();
    for (const frame of this.#certifier.tick()) this.#dependencies.port.sendSignature('all', frame);
    this.demand.tick();
    this.#hasNews ||= this.#uncertified.length > 0;
  }

  /** Assembles, signs and certifies blocks as far as payload and signatures allow. */
  advance(): void {
    if (this.#assembler.waitingCount > 0 && !this.#hasConflict) this.#assemble();
    if (!this.#hasNews || this.#isAnswering || this.#hasConflict) return;
    this.#hasNews = false;
    this.signer.signUrgent();
    // Peers wait for these signatures, and need not wait while this replica verifies theirs.
    this.#dependencies.port.flush();
    this.#certifyAwaited();
    if (!this.#isAnswering) this.#appendCertified();
  }

  #assemble(): void {
    const { port, store, bufferPool, trace } = this.#dependencies;
    if (this.#rebuiltFor !== this.#state) {
      const reason = 'the identities of recent envelopes are being read';
      trace?.('decision not assembled', { reason, sequence: this.#state.sequence + 1 });
      return;
    }
    for (
      let next = this.#assembler.assembleNext();
      next !== undefined;
      next = this.#assembler.assembleNext()
    ) {
      const { decision, effective, block, hasDuplicates, rejection } = next;
      const { sequence, proposal } = decision;
      const { chain } = this.#state;
      this.#heights[sequence % this.#heights.length] = chain.height;
      const assembled: AssembledSequence = {
        sequence,
        height: chain.height,
        tip: chain.tip,
        state: this.#recordCheckpointState(),
        effective,
        obsolete: proposal.references.filter(
          (reference) =>
            !effective.includes(reference) && !this.#state.canTakeEffectNext(reference),
        ),
        block: block && { number: block.number, hash: chain.tip, timeMs: block.timeMs },
        hasDuplicates,
        rejection,
        isEpochEnd: block !== undefined && block.lastConfigBlock === block.number,
      };
      if (rejection !== undefined) trace?.('config not valid', { reason: rejection, sequence });
      if (assembled.obsolete.length > 0) {
        const reason = 'their numbers cannot take effect now';
        trace?.('batches without effect', { reason, sequence, batches: assembled.obsolete.length });
      }
      this.#uncertified.push(assembled);
      if (block !== undefined && block.number < store.height) {
        // The ledger got this block before a restart or by state transfer: it only compares the
        // two.
        this.#hasConflict = store.conflictsWith(block);
        if (block.buffer !== undefined) bufferPool.release(block.buffer);
        if (this.#hasConflict) {
          port.onConflict(block.number);
          return;
        }
      } else if (block !== undefined) this.#addBlock(block, effective);
      this.#hasNews = true;
      const awaited = port.onAssembled(assembled);
      if (awaited.certified) this.#awaited.push(assembled);
      if (awaited.decided && !this.demand.isNone) this.#answerFirst();
    }
    if (this.#assembler.waitingCount === 0) return;
    const missing = this.#assembler.missingBatches();
    const reason = 'batches are missing';
    const sequence = this.#state.sequence + 1;
    trace?.('decision not assembled', { reason, sequence, batches: missing.length });
    port.onMissing(missing);
  }

  /** A recovering replica does not sign. */
  #addBlock(block: DecidedBlock, effective: readonly Reference[]): void {
    const origins = effective.map(({ origin }) => origin);
    const isRecovering = this.#dependencies.port.isRecovering();
    this.#certifier.addBlock(block, isRecovering ? undefined : this.signer.add(block, origins));
  }

  /** Signs and appends nothing until the clients whose results are known have their answers. */
  #answerFirst(): void {
    if (this.#isAnswering) return;
    this.#isAnswering = true;
    this.#dependencies.afterAnswers(() => {
      this.#isAnswering = false;
      this.#hasNews = true;
      this.#dependencies.port.scheduleTurn();
    });
  }

  /** Keeps the current state and returns its digest, if its sequence can become a checkpoint. */
  #recordCheckpointState(): Digest {
    const { sequence } = this.#state;
    if (sequence % this.#options.checkpointInterval !== 0) return '';
    const encoded = this.#state.encode();
    this.#states.set(sequence, encoded);
    return toHex(this.#dependencies.bulk.sha256(encoded));
  }

  /** Certifies the blocks for which clients wait, whether or not earlier ones are certified. */
  #certifyAwaited(): void {
    for (let next = this.#awaited[0]; next !== undefined; next = this.#awaited[0]) {
      if (!this.#certifier.isCertified(next.height - 1)) return;
      this.#awaited.shift();
      this.#answeredHeight = next.height;
      this.#dependencies.port.onCertified(next);
      this.#answerFirst();
    }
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
      if (block.buffer !== undefined) bufferPool.release(block.buffer);
    }
    while (this.#uncertified[0] !== undefined && this.#uncertified[0].height <= store.height) {
      const certified = this.#uncertified.shift() as AssembledSequence;
      this.#undurable.push(certified);
      port.onAppended(certified);
    }
    this.#reportDurable();
  }

  #reportDurable(): void {
    const { durableHeight } = this.#dependencies.store;
    let last: AssembledSequence | undefined;
    while (this.#undurable[0] !== undefined && this.#undurable[0].height <= durableHeight) {
      last = this.#undurable.shift();
    }
    if (last !== undefined) this.#dependencies.port.onDurable(last.sequence);
  }

  /**
   * Appends a certified block from another orderer, which the caller has verified. Own blocks up to
   * it need no more signatures.
   */
  append(block: NewBlock): void {
    const { store, bufferPool } = this.#dependencies;
    store.append(block);
    this.#hasNews = true;
    for (const skipped of this.#certifier.skipTo(store.height)) {
      if (skipped.buffer !== undefined) bufferPool.release(skipped.buffer);
    }
  }

  /**
   * Continues from the state that a state transfer brought. False if a later one replaced it while
   * the duplicate window was rebuilt.
   */
  async installState(certificate: CheckpointCertificate, encoded: Uint8Array): Promise<boolean> {
    const { n, window } = this.#options;
    const state = ChannelState.decode(encoded, n, window);
    assert(state !== undefined, 'a state that a quorum signed can be read');
    this.#states.set(certificate.sequence, encoded);
    this.#assembler.skipTo(certificate.sequence);
    if (state.sequence > this.#state.sequence) {
      this.#state = state;
      this.#uncertified.length = 0;
      this.#awaited.length = 0;
      this.#undurable.length = 0;
    }
    const current = this.#state;
    await this.start();
    return current === this.#state;
  }
}
