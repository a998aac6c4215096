/**
 * Fixtures for the tests of ledger/bulk: both implementations, envelopes, and seeded random
 * numbers.
 */
import type { Test } from 'tap';
import {
  allocateColumns,
  type BulkOperations,
  type Columns,
  type Scanner,
} from '../../../ledger/bulk/bulk.ts';
import { nativeBulk } from '../../../ledger/bulk/native.ts';
import { referenceBulk } from '../../../ledger/bulk/reference.ts';
import {
  encodeEnvelope,
  encodePayload,
  headerTypes,
  serializedIdentity,
} from '../../../ledger/envelope.ts';
import type { EnvelopeRule } from '../../../ledger/envelope-rule.ts';

export const reference = referenceBulk;
export const native = assertLoaded(nativeBulk());

function assertLoaded(bulk: BulkOperations | string): BulkOperations {
  if (typeof bulk === 'string') throw new Error(bulk);
  return bulk;
}

export const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);

/** A random number generator (mulberry32): equal seeds give equal numbers on every machine. */
export class Random {
  #state: number;

  constructor(seed: number) {
    this.#state = seed;
  }

  /** An integer from 0 to `limit` − 1. */
  below(limit: number): number {
    this.#state = (this.#state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(this.#state ^ (this.#state >>> 15), this.#state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return Math.floor((((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32) * limit);
  }

  bytes(length: number): Uint8Array {
    return Uint8Array.from({ length }, () => this.below(256));
  }
}

export const alice = serializedIdentity('Org1MSP', 'a public key');
export const bob = serializedIdentity('Org2MSP', 'another public key');

export const rule: EnvelopeRule = { channel: 'trades', envelopeBytesMax: 4096, writers: 'anyone' };

/** An envelope that is valid under `rule`, unless the changes make it invalid. */
export function envelope(changes: {
  type?: number;
  channel?: string;
  creator?: Uint8Array;
  nonce?: Uint8Array;
  data?: Uint8Array;
}): Uint8Array {
  const payload = encodePayload({
    type: headerTypes.message,
    channel: rule.channel,
    timestampMs: 1_700_000_000_123,
    creator: alice,
    nonce: new Uint8Array(24).fill(7),
    data: bytes(1, 2, 3),
    ...changes,
  });
  return encodeEnvelope(payload, new Uint8Array(64).fill(9));
}

/**
 * Encodes envelopes as the two arrays of a batch. Each has its own memory, so that a sanitizer
 * detects reads beyond the end.
 */
export function encodeBatch(envelopes: readonly Uint8Array[]): {
  lengths: Uint8Array;
  envelopes: Uint8Array;
} {
  const lengths = Uint32Array.from(envelopes, (envelope) => envelope.length);
  return {
    lengths: new Uint8Array(lengths.buffer),
    envelopes: new Uint8Array(Buffer.concat(envelopes)),
  };
}

/** Scans with both implementations, checks that all columns are equal, and returns them. */
export function scanWithBoth(
  t: Test,
  rule: EnvelopeRule,
  rowsMax: number,
  scan: (scanner: Scanner, into: Columns) => number,
): { rows: number; into: Columns } {
  const [expected, found] = [reference, native].map((bulk) => {
    const into = allocateColumns(rowsMax);
    for (const column of Object.values(into)) if (typeof column !== 'number') column.fill(77);
    return { rows: scan(bulk.scanner(rule), into), into };
  });
  if (!expected || !found) throw new Error('two implementations expected');
  t.equal(found.rows, expected.rows, 'the same number of rows');
  const rows = Math.max(0, expected.rows);
  const differing = (Object.keys(expected.into) as (keyof Columns)[]).filter((name) => {
    const [a, b] = [expected.into[name], found.into[name]];
    if (typeof a === 'number' || typeof b === 'number') return false;
    const width = name === 'envelopeId' ? 32 : 1;
    return Buffer.compare(view(a, rows * width), view(b, rows * width)) !== 0;
  });
  t.strictSame(differing, [], 'no column differs');
  return expected;
}

function view(column: Uint8Array | Uint32Array | Int32Array, items: number): Buffer {
  return Buffer.from(column.buffer, column.byteOffset, items * column.BYTES_PER_ELEMENT);
}
