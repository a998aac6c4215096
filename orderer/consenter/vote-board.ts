/**
 * Layout and encoding of the vote board, an array of registers with a single writer each
 * (protocol.md §5). It has sections of W registers: PREPARE, COMMIT, and one ATTEST section per
 * origin. A register has 48 bytes:
 *
 *   offset 0 epoch u16 (set by the transport) · 2 phase u8 · 3 zero u8 · 4 view u32
 *   8 sequence u64 · 16 digest, 32 bytes
 *
 * In ATTEST registers view and sequence are the incarnation of the origin and the number of the
 * batch. A register is overwritten only by a higher (sequence, view) or (incarnation, number).
 */

import type { Commit, Prepare } from '../consensus/pbft/message.ts';
import { ByteReader, ByteWriter } from '../encoding/bytes.ts';
import type { Attestation } from '../types.ts';

const phases = { prepare: 1, commit: 2, attest: 3 } as const;

export type Register = Prepare | Commit | Attestation;

/** The number of registers of one board: the transport's `registerCount`. */
export function boardRegisters(n: number, window: number): number {
  return (2 + n) * window;
}

export function registerIndex(window: number, register: Register): number {
  if (register.kind === 'attest')
    return (2 + register.origin) * window + (register.number % window);
  return (register.kind === 'prepare' ? 0 : window) + (register.sequence % window);
}

export function encodeRegister(register: Register): Uint8Array {
  const to = new ByteWriter(48).u16(0).u8(phases[register.kind]).u8(0);
  if (register.kind === 'attest') to.u32(register.incarnation).u64(register.number);
  else to.u32(register.view).u64(register.sequence);
  return to.digest(register.digest).finish();
}

/** Undefined if the bytes are invalid at this index. */
export function decodeRegister(
  window: number,
  index: number,
  bytes: Uint8Array,
): Register | undefined {
  const from = new ByteReader(bytes);
  from.u16();
  const phase = from.u8();
  from.u8();
  const first = from.u32();
  const second = from.u64();
  const digest = from.digest();
  if (!from.isComplete() || second < 1) return undefined;
  const section = Math.floor(index / window);
  if (second % window !== index % window) return undefined;
  if (phase === phases.prepare && section === 0) {
    return { kind: 'prepare', view: first, sequence: second, digest };
  }
  if (phase === phases.commit && section === 1) {
    return { kind: 'commit', view: first, sequence: second, digest };
  }
  if (phase !== phases.attest || section < 2) return undefined;
  return { kind: 'attest', origin: section - 2, incarnation: first, number: second, digest };
}

/**
 * The latest version of each register of one board, to ignore writes that go back. A version is
 * (sequence, view) for a vote, and (incarnation, number) for an attestation.
 */
export class RegisterVersions {
  readonly #highs: Float64Array;
  readonly #lows: Float64Array;

  constructor(registers: number) {
    this.#highs = new Float64Array(registers);
    this.#lows = new Float64Array(registers);
  }

  /** Call after a reconnect: the sender writes its current registers again. */
  reset(): void {
    this.#highs.fill(0);
    this.#lows.fill(0);
  }

  /** Returns false if the register is older than the latest version. */
  tryAdvance(index: number, register: Register): boolean {
    const high = register.kind === 'attest' ? register.incarnation : register.sequence;
    const low = register.kind === 'attest' ? register.number : register.view;
    const previousHigh = this.#highs[index]!;
    if (high < previousHigh || (high === previousHigh && low < this.#lows[index]!)) return false;
    this.#highs[index] = high;
    this.#lows[index] = low;
    return true;
  }
}
