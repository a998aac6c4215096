/** A block store in memory. Tests control when blocks are durable; a crash loses the others. */
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { assertFollows, integrityError } from '../../ledger/store/block-integrity.ts';
import type { BlockReadResult, NewBlock, Store } from '../../ledger/store-interface.ts';
import type { Place } from '../../ledger/types.ts';
import { scannedRecords } from './scanned-records.ts';

export type MemoryStoreOptions = {
  /** Runs the callback when a write that starts now is durable. Default: in a later turn. */
  readonly scheduleWrite?: (callback: () => void) => void;
};

export interface MemoryStore extends Store {
  /** Power failure: returns a store with the durable blocks. This one must not be used any more. */
  crash(): MemoryStore;
  /** Changes a byte in the middle of the block. */
  damage(number: number): void;
}

type KeptBlock = {
  readonly headerHash: Uint8Array;
  readonly bytes: Uint8Array;
  /** The bytes before any damage. */
  readonly written: Uint8Array;
  readonly names: string[];
};

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

/** A fresh, empty store. */
export function memoryStore(crypto: Crypto, options: MemoryStoreOptions = {}): MemoryStore {
  return open(crypto, options, []);
}

function toKeptBlock({ headerHash, parts, envelopeIds }: NewBlock): KeptBlock {
  const names: string[] = [];
  for (let at = 0; at < envelopeIds.length; at += 32)
    names.push(hex(envelopeIds.subarray(at, at + 32)));
  const written = Buffer.concat(parts);
  return { headerHash: headerHash.slice(), bytes: new Uint8Array(written), written, names };
}

function open(crypto: Crypto, options: MemoryStoreOptions, chain: KeptBlock[]): MemoryStore {
  const scheduleWrite = options.scheduleWrite ?? ((callback) => void setImmediate(callback));
  const places = new Map<string, Place>();
  const numbers = new Map<string, number>();
  const callbacks = new Set<(height: number) => void>();
  const onDamage = new Set<(number: number, why: string) => void>();
  const damagedBlocks = new Map<number, string>();
  let durableHeight = chain.length;
  let waitingBytes = 0;
  let writing = false;
  let hasCrashed = false;

  const indexBlock = ({ headerHash, names }: KeptBlock, block: number): void => {
    numbers.set(hex(headerHash), block);
    names.forEach((name, index) => {
      if (!places.has(name)) places.set(name, { block, index });
    });
  };
  chain.forEach(indexBlock);

  /** One write at a time. Later blocks go into the next one. */
  const write = (): void => {
    if (writing || durableHeight === chain.length) return;
    writing = true;
    const height = chain.length;
    const bytes = waitingBytes;
    scheduleWrite(() => {
      if (hasCrashed) return;
      writing = false;
      durableHeight = height;
      waitingBytes -= bytes;
      write();
      for (const callback of callbacks) callback(height);
    });
  };

  return {
    notes: [],
    damagedBlocks,
    keep: async () => {},
    checkFiles: async () => [],
    peekBlock: () => undefined,
    get height() {
      return chain.length;
    },
    get tip() {
      return chain.at(-1)?.headerHash ?? new Uint8Array(0);
    },
    oldest: 0,
    kept: new Set(),
    ...scannedRecords(() => chain.map(({ written }) => written)),
    pruningPoints: async () => [],
    prune: () => Promise.reject(new Error('a store in memory is not pruned')),
    get durableHeight() {
      return durableHeight;
    },
    get waitingBytes() {
      return waitingBytes;
    },
    append(block) {
      const { number, headerHash } = block;
      const existing = chain[number];
      if (existing !== undefined && hex(existing.headerHash) === hex(headerHash)) return;
      if (existing !== undefined) throw new Error(`another block ${number} is in the ledger`);
      if (number !== chain.length) throw new Error(`block ${number} leaves a gap`);
      const kept = toKeptBlock(block);
      assertFollows(crypto, block, kept.bytes, this.tip);
      chain.push(kept);
      indexBlock(kept, number);
      waitingBytes += kept.bytes.length;
      write();
    },
    writeNow() {},
    conflictsWith({ number, headerHash }) {
      const existing = chain[number];
      return existing !== undefined && hex(existing.headerHash) !== hex(headerHash);
    },
    onDurable(callback) {
      callbacks.add(callback);
      return () => callbacks.delete(callback);
    },
    onDamage(callback) {
      onDamage.add(callback);
      return () => onDamage.delete(callback);
    },
    blocksInto(from, countMax, buffer) {
      return this.blocks(from, countMax, buffer.length / 2);
    },
    async block(number): Promise<BlockReadResult> {
      const kept = chain[number];
      if (kept === undefined) return { kind: 'missing' };
      const why = integrityError(crypto, kept.bytes, number, kept.headerHash);
      if (why === undefined) return { kind: 'block', bytes: kept.bytes.slice() };
      damagedBlocks.set(number, why);
      for (const callback of onDamage) callback(number, why);
      return { kind: 'damaged', why };
    },
    async blocks(from, countMax, bytes) {
      const blocks: Uint8Array[] = [];
      for (let length = 0; blocks.length < countMax && length < bytes;) {
        const found = await this.block(from + blocks.length);
        if (found.kind !== 'block') break;
        blocks.push(found.bytes);
        length += found.bytes.length;
      }
      return blocks;
    },
    numberOf: async (headerHash) => numbers.get(headerHash),
    async transaction(envelopeId, from = 0, to = Number.POSITIVE_INFINITY) {
      const place = places.get(hex(envelopeId));
      return place && place.block >= from && place.block < to ? place : undefined;
    },
    unindexedBlocks: () => new Set(),
    mayHave(envelopeIds, count, maybe) {
      let found = 0;
      for (let i = 0; i < count; i += 1) {
        maybe[i] = places.has(hex(envelopeIds.subarray(32 * i, 32 * i + 32))) ? 1 : 0;
        found += maybe[i]!;
      }
      return found;
    },
    async repair(block) {
      const kept = toKeptBlock(block);
      const why = integrityError(crypto, kept.bytes, block.number, kept.headerHash);
      if (why !== undefined)
        throw new Error(`block ${block.number} is not repaired by this: ${why}`);
      chain[block.number] = kept;
      damagedBlocks.delete(block.number);
    },
    async scrub(progress) {
      let damaged = 0;
      for (let number = 0; number < chain.length; number += 1) {
        const found = await this.block(number);
        const damage = found.kind === 'damaged' ? found.why : undefined;
        if (damage !== undefined) damaged += 1;
        progress(number, damage);
      }
      return { blocks: chain.length, damaged };
    },
    async close() {
      while (!hasCrashed && durableHeight < chain.length) {
        await new Promise<void>((resolve) => {
          callbacks.add(() => resolve());
          write();
        });
      }
    },
    crash() {
      hasCrashed = true;
      return open(crypto, options, chain.slice(0, durableHeight));
    },
    damage(number) {
      const { bytes } = chain[number]!;
      bytes[bytes.length >> 1]! ^= 1;
    },
  };
}
