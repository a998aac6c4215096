/**
 * Memory of one orderer that one peer writes to, as the user of `rdma-binding` sees it. A write
 * becomes visible when it is complete. The newest content of each register counts, in no order
 * between registers; a Byzantine writer may restore an older content. Rings are read in order.
 */
import type { PayloadRecord } from '../../orderer/transport/transport.ts';
import type { SeededRandom } from '../support/seeded-random.ts';

/** A record in a ring. */
export type RingRecord =
  | { readonly lane: 'proposal'; readonly bytes: Uint8Array }
  | { readonly lane: 'frame'; readonly kind: number; readonly bytes: Uint8Array }
  | ({ readonly lane: 'payload' } & PayloadRecord);
export type ReceivedItem =
  RingRecord | { readonly lane: 'register'; readonly register: number; readonly bytes: Uint8Array };

type TimedWrite<T> = T & { readonly completeAtMs: number };

/**
 * Probability that a Byzantine writer restores older content of a register, and the number of
 * versions that it chooses from.
 */
const rewriteProbability = 0.1;
const versionsKept = 4;

/** Exists as long as one connection, and begins empty. */
export class MemoryRegion {
  /** Rings, in the order in which they are read. */
  readonly #rings: readonly TimedWrite<{ readonly record: RingRecord }>[][] = [[], [], []];
  /** All writes to each register, oldest first. */
  readonly #registers = new Map<number, TimedWrite<{ readonly bytes: Uint8Array }>[]>();
  /** Registers to read, and the content that was last read from each. */
  readonly #changedRegisters = new Set<number>();
  readonly #lastRead = new Map<number, Uint8Array>();
  /** Bytes of unread frames. */
  unreadFrameBytes = 0;

  /**
   * `completeAtMs`: when the write becomes visible. Writes to the same register become visible in
   * order.
   */
  writeRegister(register: number, bytes: Uint8Array, completeAtMs: number): void {
    const versions = this.#registers.get(register) ?? [];
    this.#registers.set(register, versions);
    versions.push({
      bytes,
      completeAtMs: Math.max(completeAtMs, versions.at(-1)?.completeAtMs ?? 0),
    });
    this.#changedRegisters.add(register);
  }

  push(record: RingRecord, completeAtMs: number): void {
    const ring = this.#rings[ringOf[record.lane]]!;
    ring.push({ record, completeAtMs: Math.max(completeAtMs, ring.at(-1)?.completeAtMs ?? 0) });
    if (record.lane === 'frame') this.unreadFrameBytes += record.bytes.length;
  }

  /** True if `read` may find something. */
  hasUnread(nowMs: number): boolean {
    if (this.#changedRegisters.size > 0) return true;
    for (const ring of this.#rings)
      if (ring[0] !== undefined && ring[0].completeAtMs <= nowMs) return true;
    return false;
  }

  /**
   * Yields all complete writes that were not read yet. `byzantineRandom` is present if the writer
   * is Byzantine.
   */
  *read(
    nowMs: number,
    byzantineRandom: SeededRandom | undefined,
    countEvent: (event: string) => void,
  ): Generator<ReceivedItem> {
    if (byzantineRandom?.chance(rewriteProbability) && this.#registers.size > 0)
      this.#changedRegisters.add(byzantineRandom.pick([...this.#registers.keys()]));
    for (const register of this.#changedRegisters) {
      const bytes = this.#readRegister(register, nowMs, byzantineRandom, countEvent);
      const previous = this.#lastRead.get(register);
      if (bytes === undefined || (previous && Buffer.compare(previous, bytes) === 0)) continue;
      this.#lastRead.set(register, bytes);
      yield { lane: 'register', register, bytes };
    }
    for (const ring of this.#rings) {
      while (ring[0] !== undefined && ring[0].completeAtMs <= nowMs) {
        const { record } = ring.shift()!;
        if (record.lane === 'frame') this.unreadFrameBytes -= record.bytes.length;
        yield record;
      }
    }
  }

  #readRegister(
    register: number,
    nowMs: number,
    byzantineRandom: SeededRandom | undefined,
    countEvent: (event: string) => void,
  ): Uint8Array | undefined {
    const versions = this.#registers.get(register)!;
    let complete = 0;
    while (complete < versions.length && versions[complete]!.completeAtMs <= nowMs) complete++;
    // An incomplete write has an invalid checksum for the reader, and is read when it is complete.
    if (complete < versions.length) countEvent('incomplete register read');
    else this.#changedRegisters.delete(register);
    const kept = byzantineRandom === undefined ? 1 : versionsKept;
    if (complete > kept) versions.splice(0, complete - kept);
    const available = Math.min(complete, kept);
    if (
      byzantineRandom === undefined ||
      available < 2 ||
      !byzantineRandom.chance(rewriteProbability)
    )
      return versions[available - 1]?.bytes;
    countEvent('older register restored');
    return versions[byzantineRandom.below(available - 1)]!.bytes;
  }
}

const ringOf = { proposal: 0, frame: 1, payload: 2 } as const;
