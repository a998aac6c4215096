/**
 * Assembles a block, or none, from each decided sequence, its payload and the previous header
 * (protocol.md §3.8). Sequences are assembled in order; missing payload delays a sequence and all
 * that follow. All correct replicas assemble the same blocks. Next step: `certification.ts`.
 */

import { strict as assert } from 'node:assert';
import { allocateBytes } from '../../ledger/allocate-bytes.ts';
import { headerDer } from '../../ledger/block.ts';
import type { AssembledBlock } from '../../ledger/bulk/bulk.ts';
import { consenterMetadata, metadataValue } from '../../ledger/certificate.ts';
import type { ConfigRejection } from '../../ledger/config/config.ts';
import type { BlockHeader } from '../../ledger/types.ts';
import { validateUpdate } from '../../ledger/updates/update.ts';
import type { Decision, Digest, Reference } from '../consensus/types.ts';
import { fromHex } from '../encoding/bytes.ts';
import { readDigest } from '../encoding/hex.ts';
import type { Batch } from '../payload/batch.ts';
import type { Services } from '../services/services.ts';
import type { ChannelState } from './channel-state.ts';
import type { DuplicateWindow } from './duplicate-window.ts';
import type { StaleBatches } from './stale-batches.ts';

/** A block that is decided and not certified yet. */
export type DecidedBlock = {
  readonly number: number;
  readonly header: BlockHeader;
  readonly headerDer: Uint8Array;
  readonly headerHash: Uint8Array;
  /** The body of common.BlockData. */
  readonly data: Uint8Array;
  /** Signed together with the header: last config block, sequence, agreed time. */
  readonly metadataValue: Uint8Array;
  /** The block's own number if it contains a config. */
  readonly lastConfigBlock: number;
  readonly envelopeIds: Uint8Array;
  readonly timeMs: number;
  /** The buffer to release to the `BufferPool` once the block is in the ledger. */
  readonly buffer: Uint8Array | undefined;
};

/** The result of a decided sequence. */
export type AssemblyResult = {
  readonly decision: Decision;
  /** Batches that take effect. */
  readonly effective: readonly Reference[];
  /** Those of them whose envelopes are left out (`stale-batches.ts`). */
  readonly stale: readonly Reference[];
  readonly block: DecidedBlock | undefined;
  /** True if envelopes were left out because the chain has them already. */
  readonly hasDuplicates: boolean;
  /** Why the config in this sequence is invalid, if it is. */
  readonly rejection?: ConfigRejection['code'] | undefined;
};

export type AssemblerDependencies = Pick<Services, 'bulk' | 'bufferPool'> & {
  readonly port: { getBatch(digest: Digest): Batch | undefined };
  /** Undefined if a block of this agreed time may contain the config envelope. */
  validateConfig(envelope: Uint8Array, timeMs: number): ConfigRejection['code'] | undefined;
};

/** The `validateConfig` of the epoch that this config block begins. */
export function configValidatorOf(crypto: Services['crypto'], configBlock: Uint8Array) {
  return (envelope: Uint8Array, timeMs: number) => {
    const verdict = validateUpdate(crypto, configBlock, envelope, timeMs);
    return verdict.kind === 'rejected' ? verdict.code : undefined;
  };
}

/** `buffer` is from the `BufferPool`, and holds the data. */
type BlockContent = AssembledBlock & { readonly buffer: Uint8Array | undefined };

const noDigests: ReadonlySet<Digest> = new Set();

export class Assembler {
  readonly #dependencies: AssemblerDependencies;
  readonly #duplicates: DuplicateWindow;
  readonly #state: () => ChannelState;
  readonly #staleBatches: StaleBatches | undefined;
  readonly #waiting: Decision[] = [];

  constructor(
    dependencies: AssemblerDependencies,
    duplicates: DuplicateWindow,
    state: () => ChannelState,
    /** Only with the channel setting `strictBlocks`. */
    staleBatches?: StaleBatches,
  ) {
    this.#staleBatches = staleBatches;
    this.#dependencies = dependencies;
    this.#duplicates = duplicates;
    this.#state = state;
  }

  /** Number of decisions that are not assembled yet. */
  get waitingCount(): number {
    return this.#waiting.length;
  }

  /**
   * Adds the next decision. Ignores one that state transfer passed while its journal record was
   * written.
   */
  add(decision: Decision): void {
    if (decision.sequence > this.#state().sequence) this.#waiting.push(decision);
  }

  /** Drops decisions up to `sequence`, which state transfer passed. */
  skipTo(sequence: number): void {
    while ((this.#waiting[0]?.sequence ?? Number.POSITIVE_INFINITY) <= sequence)
      this.#waiting.shift();
  }

  /**
   * Batches of the next decision whose payload is missing; empty if it can be assembled. A batch
   * whose number has taken effect before is not needed: it adds nothing to the block, and perhaps
   * no replica stores its payload any more.
   */
  missingBatches(): Reference[] {
    const { port } = this.#dependencies;
    const state = this.#state();
    return (this.#waiting[0]?.proposal.references ?? []).filter(
      (batch) => port.getBatch(batch.digest) === undefined && state.canTakeEffect(batch),
    );
  }

  /** Assembles the next decision. Undefined if there is none, or it waits for payload or the ledger. */
  assembleNext(): AssemblyResult | undefined {
    const decision = this.#waiting[0];
    if (decision === undefined || this.missingBatches().length > 0) return undefined;
    const staleDigests = this.#findStale(decision);
    if (staleDigests === undefined) return undefined;
    this.#waiting.shift();
    const { bulk, bufferPool, validateConfig, port } = this.#dependencies;
    const state = this.#state();
    const { proposal } = decision;
    const effective = state.advance(proposal);
    const stale = effective.filter(({ digest }) => staleDigests.has(digest));
    const batches = effective
      .filter(({ digest }) => !staleDigests.has(digest))
      .map(
        ({ digest }) => port.getBatch(digest) ?? assert.fail('a batch that takes effect is stored'),
      );
    const [first] = batches;
    if (first === undefined)
      return { decision, effective, stale, block: undefined, hasDuplicates: false };
    const isConfig = proposal.content === 'config';
    const rejection = isConfig ? validateConfig(first.envelopes, state.timeMs) : undefined;
    if (rejection !== undefined) {
      return { decision, effective: [], stale, block: undefined, hasDuplicates: false, rejection };
    }
    const number = state.chain.height;
    const assembled = this.#join(batches, number);
    const { buffer } = assembled;
    const envelopeCount = batches.reduce((sum, { reference }) => sum + reference.count, 0);
    const hasDuplicates = assembled.count < envelopeCount;
    if (assembled.count === 0) {
      bufferPool.release(buffer);
      return { decision, effective, stale, block: undefined, hasDuplicates };
    }
    this.#duplicates.addNewest(assembled.envelopeIds);
    const header = { number, previousHash: fromHex(state.chain.tip), dataHash: assembled.dataHash };
    const der = headerDer(header, allocateBytes);
    const headerHash = bulk.sha256(der);
    state.chain.height = number + 1;
    state.chain.tip = readDigest(headerHash, 0);
    if (isConfig) state.chain.lastConfigBlock = number;
    const { lastConfigBlock } = state.chain;
    const { sequence } = decision;
    const consenterValue = consenterMetadata({ sequence, timeMs: state.timeMs });
    const block: DecidedBlock = {
      number,
      header,
      headerDer: der,
      headerHash,
      data: assembled.data,
      metadataValue: metadataValue(lastConfigBlock, consenterValue),
      lastConfigBlock,
      envelopeIds: assembled.envelopeIds,
      timeMs: state.timeMs,
      buffer,
    };
    return { decision, effective, stale, block, hasDuplicates };
  }

  /** All replicas hold the batches whose numbers may take effect, and may or may not hold the others. */
  #findStale(decision: Decision): ReadonlySet<Digest> | undefined {
    if (this.#staleBatches === undefined) return noDigests;
    const state = this.#state();
    const batches = decision.proposal.references
      .filter((reference) => state.canTakeEffect(reference))
      .map(({ digest }) => this.#dependencies.port.getBatch(digest) as Batch);
    return this.#staleBatches.find(decision, batches, state.chain);
  }

  #join(batches: readonly Batch[], number: number): BlockContent {
    const { bulk, bufferPool } = this.#dependencies;
    let buffer: Uint8Array | undefined;
    const { count, data, dataHash, envelopeIds } = bulk.assemble(
      batches,
      this.#duplicates.table,
      number,
      (bytes) => {
        buffer = bufferPool.acquire(bytes);
        return buffer;
      },
    );
    return { count, data, dataHash, envelopeIds, buffer };
  }
}
