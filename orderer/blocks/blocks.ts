/**
 * Turns decisions into blocks, once and in order, and keeps the state of the channel that follows
 * from them. Next step: `certification.ts` signs and certifies the blocks, and appends them.
 */
import { strict as assert } from 'node:assert';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import type {
  Assembly,
  CheckpointCertificate,
  Decision,
  Digest,
  Reference,
  Sequence,
} from '../consensus/types.ts';
import { toHex } from '../encoding/bytes.ts';
import type { Batch } from '../payload/batch.ts';
import type { RememberedIds, Services } from '../services/services.ts';
import { Assembler, type AssemblerDependencies, type AssemblyResult } from './assembler.ts';
import {
  Certification,
  type CertificationDependencies,
  type CertificationOptions,
  type CertificationPort,
} from './certification.ts';
import { ChannelState } from './channel-state.ts';
import { DuplicateWindow, readNewestEnvelopeIds } from './duplicate-window.ts';
import { createStaleBatches } from './earlier-versions.ts';
import type { StaleBatches, StaleBatchesDependencies } from './stale-batches.ts';

type BlocksOptions = CertificationOptions &
  Pick<
    ChannelSettings,
    'checkpointInterval' | 'duplicateWindow' | 'blockEnvelopesMax' | 'pruning' | 'strictBlocks'
  >;

type BlocksDependencies = AssemblerDependencies &
  Pick<Services, 'onProgress' | 'onFatal' | 'summaries'> &
  Pick<StaleBatchesDependencies, 'epoch' | 'configs'> &
  CertificationDependencies & { readonly port: BlocksPort };

/** The result of a sequence. `state` is empty unless it can become a checkpoint. */
export type AssembledSequence = Required<Assembly> &
  Pick<AssemblyResult, 'hasDuplicates' | 'rejection'> & {
    readonly block:
      | { readonly number: BlockNumber; readonly hash: Digest; readonly timeMs: number }
      | undefined;
    readonly envelopeIds?: Uint8Array | undefined;
  };

export interface BlocksPort extends CertificationPort {
  getBatch(digest: Digest): Batch | undefined;
  /** The next decided sequence needs the payload of these batches. */
  onMissing(references: readonly Reference[]): void;
  /** Returns true if a client waits for the certificate of this sequence. */
  onAssembled(sequence: AssembledSequence): boolean;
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
  readonly #staleBatches: StaleBatches | undefined;
  readonly #assembler: Assembler;
  readonly certification: Certification;
  #state: ChannelState;
  /** Encoded channel states after sequences that can become checkpoints. */
  readonly #states: Map<Sequence, Uint8Array>;
  /** The newest rebuild of the duplicate window, and the state that it is for. */
  #rebuild: { readonly state: ChannelState; readonly done: Promise<void> } | undefined;
  /**
   * The state that the duplicate window belongs to. Nothing is assembled until it is the current
   * one.
   */
  #rebuiltFor: ChannelState | undefined;
  /** Set if the last rebuild lacked pruned blocks: the summary that it had. */
  #failedRebuild: { readonly summary: RememberedIds | undefined } | undefined;
  #hasConflict = false;
  /** Chain heights after the newest sequences, by sequence mod 2W. */
  readonly #heights: Float64Array;

  /**
   * `states`: by sequence, the encoded channel states of the checkpoints that the journal has.
   * `previous`: the stage of the previous epoch, which has ended.
   */
  constructor(
    options: BlocksOptions,
    dependencies: BlocksDependencies,
    state: ChannelState,
    states: ReadonlyMap<Sequence, Uint8Array> = new Map(),
    previous?: BlocksStage,
  ) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#state = state;
    // After a restart, peers can request these states.
    this.#states = new Map(states).set(state.sequence, state.encode());
    this.#heights = new Float64Array(2 * options.window);
    this.#recordHeight();
    if (previous !== undefined && BlocksStage.#canContinue(previous, options, state)) {
      this.duplicates = previous.duplicates;
      this.#rebuiltFor = previous.#rebuiltFor;
    } else {
      const { duplicateWindow, blockEnvelopesMax } = options;
      this.duplicates = new DuplicateWindow(dependencies.bulk, duplicateWindow, blockEnvelopesMax);
    }
    this.#staleBatches = createStaleBatches(options, dependencies, this.duplicates);
    this.#assembler = new Assembler(
      dependencies,
      this.duplicates,
      () => this.#state,
      this.#staleBatches,
    );
    this.certification = new Certification(options, dependencies);
  }

  /**
   * True if an epoch can continue the duplicate window of the previous one, and so reads only the blocks
   * that it lacks. Clients would otherwise wait at each config until the whole window was read again, which
   * takes seconds in a chain of small blocks.
   */
  static #canContinue(previous: BlocksStage, options: BlocksOptions, state: ChannelState): boolean {
    return (
      // A rebuild that is under way would still change the window.
      previous.#rebuiltFor === previous.#state &&
      previous.#state.chain.height <= state.chain.height &&
      previous.#options.duplicateWindow === options.duplicateWindow &&
      previous.#options.blockEnvelopesMax === options.blockEnvelopesMax
    );
  }

  /** Rebuilds the duplicate window from the ledger. Must complete before the first decision. */
  start(): Promise<void> {
    const state = this.#state;
    if (this.#rebuild?.state !== state)
      this.#rebuild = { state, done: this.#rebuildDuplicates(state) };
    return this.#rebuild.done;
  }

  async #rebuildDuplicates(state: ChannelState): Promise<void> {
    const { port, summaries } = this.#dependencies;
    this.#failedRebuild = undefined;
    const summary = summaries.current;
    const knownHeight = await this.#getKnownHeight();
    const range = { from: knownHeight, to: state.chain.height, max: this.#options.duplicateWindow };
    const waitForRepair = (number: number) => {
      // The other orderers may have only the IDs of that block.
      if (number < range.to - 2 * this.#options.window) summaries.want(number + 1);
      return port.waitForRepair(number);
    };
    const newest = await readNewestEnvelopeIds(range, this.#dependencies, waitForRepair);
    // State transfer may have installed a newer state meanwhile, which has a rebuild of its own.
    if (state !== this.#state) return;
    // The duplicate window of this state was pruned. State transfer installs a newer state, or a summary arrives.
    if (newest === undefined) {
      this.#failedRebuild = { summary };
      return;
    }
    if (newest.first !== knownHeight) this.duplicates.clear();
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

  /** True if nothing can be assembled, because blocks of the duplicate window are pruned and no summary stands for them. */
  get lacksSummary(): boolean {
    return this.#failedRebuild !== undefined && this.#failedRebuild.summary === undefined;
  }

  /** The ledger or the duplicate window knows the envelopes of all blocks from this one on. */
  get firstSearchable(): BlockNumber {
    const { store } = this.#dependencies;
    // Without pruning, all replicas search the whole chain after each decision.
    if (this.#options.pruning === 'forbidden') return store.oldest;
    let first = store.oldest;
    for (const number of store.unindexedBlocks()) first = Math.max(first, number + 1);
    const windowEnd = this.#rebuiltFor?.chain.height ?? 0;
    return windowEnd < first ? first : Math.min(first, windowEnd - this.duplicates.blockCount);
  }

  /** The chain's height after a sequence. It is less, or 0, for one that was skipped or is more than 2W sequences ago. */
  heightAt(sequence: Sequence): number {
    const { sequence: newest, chain } = this.#state;
    if (sequence >= newest) return chain.height;
    if (sequence <= newest - this.#heights.length) return 0;
    return this.#heights[sequence % this.#heights.length]!;
  }

  #recordHeight(): void {
    const { sequence, chain } = this.#state;
    this.#heights[sequence % this.#heights.length] = chain.height;
  }

  /** True while there is work that depends on ticks. */
  get isBusy(): boolean {
    return this.certification.isBusy || this.hasDecisions;
  }

  /** True if a decision waits for its assembly. */
  get hasDecisions(): boolean {
    return this.#assembler.waitingCount > 0;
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

  /** Assembles, signs and certifies blocks as far as payload and signatures allow. */
  advance(): void {
    if (
      this.#failedRebuild &&
      this.#failedRebuild.summary !== this.#dependencies.summaries.current
    ) {
      this.#rebuild = undefined;
      this.start().catch(this.#dependencies.onFatal);
    }
    if (this.hasDecisions && !this.#hasConflict) this.#assemble();
    const awaitsCertificates = this.#awaitsCertificates();
    if (awaitsCertificates) this.certification.demand.demandAllBlocks();
    if (!this.#hasConflict) this.certification.advance();
    if (awaitsCertificates && !this.#awaitsCertificates()) this.#dependencies.port.scheduleTurn();
  }

  #awaitsCertificates(): boolean {
    return this.hasDecisions && this.#staleBatches?.awaitsCertificates(this.#state.chain) === true;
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
      const { decision, effective, stale, block, hasDuplicates, rejection } = next;
      const { sequence, proposal } = decision;
      const { chain } = this.#state;
      this.#recordHeight();
      const assembled: AssembledSequence = {
        sequence,
        height: chain.height,
        tip: chain.tip,
        state: this.#recordCheckpointState(),
        effective,
        stale,
        obsolete: proposal.references.filter(
          (reference) =>
            !effective.includes(reference) && !this.#state.canTakeEffectNext(reference),
        ),
        block: block && { number: block.number, hash: chain.tip, timeMs: block.timeMs },
        envelopeIds: block?.envelopeIds,
        hasDuplicates,
        rejection,
        isEpochEnd: block !== undefined && block.lastConfigBlock === block.number,
      };
      if (rejection !== undefined) trace?.('config not valid', { reason: rejection, sequence });
      if (assembled.obsolete.length > 0) {
        const reason = 'their numbers cannot take effect now';
        trace?.('batches without effect', { reason, sequence, batches: assembled.obsolete.length });
      }
      if (block !== undefined && block.number < store.height) {
        // The ledger got this block before a restart or by state transfer: it only compares the
        // two.
        this.#hasConflict = store.conflictsWith(block);
        bufferPool.release(block.buffer);
        if (this.#hasConflict) {
          port.onConflict(block.number);
          return;
        }
      } else if (block !== undefined) this.certification.addBlock(block, effective);
      this.certification.addSequence(assembled, port.onAssembled(assembled));
    }
    if (!this.hasDecisions) return;
    const missing = this.#assembler.missingBatches();
    if (missing.length === 0) return; // The end of a search in the ledger starts the next turn.
    const reason = 'batches are missing';
    const sequence = this.#state.sequence + 1;
    trace?.('decision not assembled', { reason, sequence, batches: missing.length });
    port.onMissing(missing);
  }

  /** Keeps the current state and returns its digest, if its sequence can become a checkpoint. */
  #recordCheckpointState(): Digest {
    const { sequence } = this.#state;
    if (sequence % this.#options.checkpointInterval !== 0) return '';
    const encoded = this.#state.encode();
    this.#states.set(sequence, encoded);
    return toHex(this.#dependencies.bulk.sha256(encoded));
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
      this.#recordHeight();
      this.certification.forgetSequences();
    }
    const current = this.#state;
    await this.start();
    return current === this.#state;
  }
}
