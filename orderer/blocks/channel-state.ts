/**
 * The state of a channel after a decided sequence: which batch numbers have taken effect, the
 * newest block, and the agreed time (protocol.md §4, §10, §16). It is a function of the decided
 * sequences, and so equal on all correct replicas; every checkpoint contains its digest. Only this
 * file decides which batches take effect; the core learns it from the input `assembled`.
 */
import { strict as assert } from 'node:assert';
import type { BatchNumber, Digest, Proposal, Reference } from '../consensus/types.ts';
import { ByteReader, ByteWriter, toHex } from '../encoding/bytes.ts';
import type { Epoch } from '../epoch/epoch.ts';

/**
 * Batch numbers of one incarnation of an origin: H, the highest that took effect, and which of
 * H−W+1 … H did.
 */
type IncarnationState = {
  incarnation: number;
  highestNumber: number;
  readonly effectiveBits: Uint8Array;
};

/** The two newest incarnations of an origin, newest first. */
type OriginState = IncarnationState[];

type ChainTip = {
  /** Number of blocks. */
  height: number;
  /** Header hash of the newest block. */
  tip: Digest;
  lastConfigBlock: number;
};

export class ChannelState {
  readonly #window: number;
  readonly #origins: readonly OriginState[];
  sequence = 0;
  /** Agreed time, ms: the highest proposed so far. */
  timeMs = 0;
  readonly chain: ChainTip;

  /** The state at the beginning of an epoch, in which no batch has taken effect. */
  static initial({ config, id, sequence, timeMs }: Epoch): ChannelState {
    const { consenters, settings, block } = config;
    const chain = { height: block + 1, tip: toHex(id), lastConfigBlock: block };
    const state = new ChannelState(consenters.length, settings.window, chain);
    state.sequence = sequence;
    state.timeMs = timeMs;
    return state;
  }

  constructor(n: number, window: number, chain: ChainTip) {
    this.#window = window;
    this.#origins = Array.from({ length: n }, () => []);
    this.chain = { ...chain };
  }

  /** True if a batch with this number may still take effect, now or after other batches. */
  canTakeEffect(batch: BatchNumber): boolean {
    const { origin, incarnation, number } = batch;
    const incarnations = this.#origins[origin]!;
    const state = this.#incarnationOf(batch);
    if (state === undefined)
      return incarnations.length < 2 || incarnation > incarnations[1]!.incarnation;
    if (number > state.highestNumber) return true;
    return number > state.highestNumber - this.#window && !this.#hasTakenEffect(state, number);
  }

  /** True if a batch with this number would take effect if it were ordered next. */
  canTakeEffectNext(batch: BatchNumber): boolean {
    return batch.number <= this.highestNumberOf(batch) + this.#window && this.canTakeEffect(batch);
  }

  /** Of the batches of this incarnation that have taken effect; 0 if there are none. */
  highestNumberOf(incarnation: Omit<BatchNumber, 'number'>): number {
    return this.#incarnationOf(incarnation)?.highestNumber ?? 0;
  }

  #hasTakenEffect({ effectiveBits }: IncarnationState, number: number): boolean {
    const slot = number % this.#window;
    return (effectiveBits[slot >> 3]! & (1 << (slot & 7))) !== 0;
  }

  /**
   * Advances to the next sequence and returns its references that take effect: those whose number
   * has not taken effect before and is within W of the highest of its origin.
   */
  advance(proposal: Proposal): Reference[] {
    assert(proposal.sequence === this.sequence + 1, 'sequences are taken in order');
    this.sequence = proposal.sequence;
    this.timeMs = Math.max(this.timeMs, proposal.time);
    return proposal.references.filter((reference) => this.#apply(reference));
  }

  #apply(reference: Reference): boolean {
    if (!this.canTakeEffectNext(reference)) return false;
    const { origin, incarnation, number } = reference;
    let state = this.#incarnationOf(reference);
    if (state === undefined) {
      const incarnations = this.#origins[origin]!;
      state = { incarnation, highestNumber: 0, effectiveBits: new Uint8Array(this.#window / 8) };
      incarnations.push(state);
      incarnations.sort((a, b) => b.incarnation - a.incarnation);
      incarnations.length = Math.min(incarnations.length, 2);
    }
    for (let skipped = state.highestNumber + 1; skipped <= number; skipped++)
      this.#setBit(state, skipped, false);
    state.highestNumber = Math.max(state.highestNumber, number);
    this.#setBit(state, number, true);
    return true;
  }

  #setBit({ effectiveBits }: IncarnationState, number: number, value: boolean): void {
    const slot = number % this.#window;
    const bit = 1 << (slot & 7);
    const byte = effectiveBits[slot >> 3]!;
    effectiveBits[slot >> 3] = value ? byte | bit : byte & ~bit;
  }

  /** Undefined if the batch is of an incarnation that is new, or older than the two newest. */
  #incarnationOf({
    origin,
    incarnation,
  }: Omit<BatchNumber, 'number'>): IncarnationState | undefined {
    for (const state of this.#origins[origin]!) if (state.incarnation === incarnation) return state;
    return undefined;
  }

  encode(): Uint8Array {
    const writer = new ByteWriter(1024);
    writer.u64(this.sequence).u64(this.chain.height).digest(this.chain.tip);
    writer.u64(this.chain.lastConfigBlock).u64(this.timeMs).u32(this.#origins.length);
    for (const incarnations of this.#origins) {
      writer.u8(incarnations.length);
      for (const { incarnation, highestNumber, effectiveBits } of incarnations)
        writer.u32(incarnation).u64(highestNumber).raw(effectiveBits);
    }
    return writer.finish();
  }

  /** Decodes a state that matches a checkpoint's digest. Undefined if the bytes are malformed. */
  static decode(bytes: Uint8Array, n: number, window: number): ChannelState | undefined {
    const reader = new ByteReader(bytes);
    const sequence = reader.u64();
    const chain = { height: reader.u64(), tip: reader.digest(), lastConfigBlock: reader.u64() };
    const state = new ChannelState(n, window, chain);
    state.sequence = sequence;
    state.timeMs = reader.u64();
    if (reader.u32() !== n) return undefined;
    for (const incarnations of state.#origins) {
      const count = reader.u8();
      if (count > 2) return undefined;
      for (let i = 0; i < count; i++) {
        incarnations.push({
          incarnation: reader.u32(),
          highestNumber: reader.u64(),
          // Earlier versions accepted windows below 8, whose states have no bits.
          effectiveBits: reader.raw(Math.floor(window / 8)).slice(),
        });
      }
    }
    return reader.isComplete() ? state : undefined;
  }
}
