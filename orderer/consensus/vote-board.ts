/**
 * The vote board, an array of registers with a single writer each. It has sections of W registers:
 * first those in which the protocol votes, then one for the attestations of each origin's batches.
 * An attestation is encoded as
 *
 *   offset 0 epoch u16 (set by the transport) · 2 phase u8, always 3 · 3 zero u8 · 4 incarnation u32
 *   8 number u64 · 16 digest, 32 bytes · zeros, if the protocol has longer registers
 */

import { allocateBytes } from '../../ledger/allocate-bytes.ts';
import { readU32, readU64, writeU32, writeU64 } from '../encoding/bytes.ts';
import { digestBytes, readDigest, writeHex } from '../encoding/hex.ts';
import type { VoteCodec } from './interface.ts';
import type { Attestation } from './types.ts';

const attestationPhase = 3;
const offsets = { phase: 2, incarnation: 4, number: 8, digest: 16 } as const;

export class VoteBoard {
  readonly registerCount: number;
  /** The first registers belong to the protocol. */
  readonly voteRegisterCount: number;
  readonly #window: number;
  readonly #voteSections: number;
  readonly #registerBytes: number;

  constructor(
    votes: Pick<VoteCodec<unknown>, 'sections' | 'registerBytes'>,
    n: number,
    window: number,
  ) {
    this.registerCount = (votes.sections + n) * window;
    this.voteRegisterCount = votes.sections * window;
    this.#window = window;
    this.#voteSections = votes.sections;
    this.#registerBytes = votes.registerBytes;
  }

  /** True if the register belongs to the protocol. */
  isVote(index: number): boolean {
    return index < this.voteRegisterCount;
  }

  attestationIndex({ origin, number }: Attestation): number {
    return (this.#voteSections + origin) * this.#window + (number % this.#window);
  }

  encodeAttestation({ incarnation, number, digest }: Attestation): Uint8Array {
    const bytes = allocateBytes(this.#registerBytes);
    bytes[offsets.phase] = attestationPhase;
    writeU32(bytes, offsets.incarnation, incarnation);
    writeU64(bytes, offsets.number, number);
    writeHex(bytes, offsets.digest, digestBytes, digest);
    return bytes;
  }

  /** Undefined if the bytes are invalid at this index. */
  decodeAttestation(index: number, bytes: Uint8Array): Attestation | undefined {
    if (bytes.length !== this.#registerBytes || bytes[offsets.phase] !== attestationPhase)
      return undefined;
    const number = readU64(bytes, offsets.number);
    if (number < 1 || number % this.#window !== index % this.#window) return undefined;
    const origin = Math.floor(index / this.#window) - this.#voteSections;
    const incarnation = readU32(bytes, offsets.incarnation);
    const digest = readDigest(bytes, offsets.digest);
    return { kind: 'attest', origin, incarnation, number, digest };
  }
}

/** The latest (sequence, view) in each register of one replica's votes, to ignore writes that go back. */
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

  /** Returns false if the version (high, low) is older than the latest one. */
  tryAdvance(index: number, high: number, low: number): boolean {
    const previousHigh = this.#highs[index]!;
    if (high < previousHigh || (high === previousHigh && low < this.#lows[index]!)) return false;
    this.#highs[index] = high;
    this.#lows[index] = low;
    return true;
  }
}
