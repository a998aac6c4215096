/**
 * Two databases of blocks: the primary one, to which blocks are only appended, and one for the
 * replacements of damaged blocks.
 */
import { headerHash, parseBlock } from '../block.ts';
import type { Crypto } from '../crypto/crypto.ts';
import { computeEnvelopeId } from '../envelope.ts';
import { concat } from '../protobuf.ts';
import type { BlockNumber } from '../types.ts';
import type { BlockDatabase, NewRow, Row } from './block-database.ts';
import { storedBlockError } from './block-integrity.ts';
import { encodeRecord } from './record.ts';

export class RepairableDatabase {
  readonly #crypto: Crypto;
  readonly #primary: BlockDatabase;
  readonly #repaired: BlockDatabase;

  constructor(crypto: Crypto, primary: BlockDatabase, repaired: BlockDatabase) {
    this.#crypto = crypto;
    this.#primary = primary;
    this.#repaired = repaired;
  }

  /** Number of blocks, including missing ones before the newest. */
  async count(): Promise<number> {
    return ((await this.#primary.lastNumber()) ?? -1) + 1;
  }

  /** The block if it is intact in one of the databases, else the reason why it is not. */
  async block(number: BlockNumber): Promise<Uint8Array | string> {
    const written = await this.#read(this.#primary, number);
    if (typeof written !== 'string') return written;
    const repaired = await this.#read(this.#repaired, number);
    return typeof repaired === 'string' ? written : repaired;
  }

  /** The blocks [from, to), up to the first damaged one. */
  async blocks(from: BlockNumber, to: BlockNumber): Promise<Uint8Array[]> {
    const found: Uint8Array[] = [];
    for (const { bytes, record } of await this.#primary.rows(from, to)) {
      if (storedBlockError(this.#crypto, from + found.length, bytes, record) !== undefined) break;
      found.push(bytes!);
    }
    return found;
  }

  /**
   * The first blocks of [from, to) that one read brings into `buffer`. None if one of them is
   * damaged.
   */
  async blocksInto(from: BlockNumber, to: BlockNumber, buffer: Uint8Array): Promise<Uint8Array[]> {
    const rows = (await this.#primary.rowsInto?.(from, to, buffer)) ?? [];
    const areIntact = rows.every(
      ({ bytes, record }, i) =>
        storedBlockError(this.#crypto, from + i, bytes, record) === undefined,
    );
    return areIntact ? rows.map(({ bytes }) => bytes!) : [];
  }

  async #read(rows: BlockDatabase, number: BlockNumber): Promise<Uint8Array | string> {
    const [{ bytes, record }] = (await rows.rows(number, number + 1)) as [Row];
    return storedBlockError(this.#crypto, number, bytes, record) ?? bytes!;
  }

  /**
   * Rebuilds a missing record from its block, if that can be read. For look-ups only: the result
   * does not prove that the block is intact.
   */
  async rebuildRecord(number: BlockNumber): Promise<Uint8Array | undefined> {
    const bytes = await this.rawBlock(number);
    const block = bytes && parseBlock(bytes);
    if (!block) return undefined;
    const { sha256 } = this.#crypto;
    const envelopeIds = concat(block.data.map((envelope) => computeEnvelopeId(sha256, envelope)));
    return encodeRecord(number, headerHash(sha256, block.header), bytes, envelopeIds);
  }

  /** The block's bytes from the primary database, unverified. */
  rawBlock(number: BlockNumber): Promise<Uint8Array | undefined> {
    return this.#primary.block(number);
  }

  async record(number: BlockNumber): Promise<Uint8Array | undefined> {
    return (await this.records(number, number + 1))[0];
  }

  /** The records of the blocks [from, to); undefined for a missing one. */
  async records(from: BlockNumber, to: BlockNumber): Promise<(Uint8Array | undefined)[]> {
    const records = await this.#primary.records(from, to);
    if (!records.includes(undefined)) return records;
    const repaired = await this.#repaired.records(from, to);
    return records.map((record, i) => record ?? repaired[i]);
  }

  /** Like `records`. Missing records are rebuilt from their blocks, if these can be read. */
  async recordsForIndex(from: BlockNumber, to: BlockNumber): Promise<(Uint8Array | undefined)[]> {
    const records = await this.records(from, to);
    for (const [i, record] of records.entries())
      if (record === undefined) records[i] = await this.rebuildRecord(from + i);
    return records;
  }

  /** Blocks the event loop while it reads. For the rare caller that cannot wait for a promise. */
  recordSync(number: BlockNumber): Uint8Array | undefined {
    return this.#primary.recordSync(number) ?? this.#repaired.recordSync(number);
  }

  /**
   * Writes consecutive blocks; they are durable when the promise resolves, and must not change
   * before.
   */
  write(rows: readonly NewRow[]): Promise<void> {
    return this.#primary.write(rows);
  }

  /** Stores the replacement of a damaged block; it is durable when the promise resolves. */
  repair(row: NewRow): Promise<void> {
    return this.#repaired.write([row]);
  }

  async close(): Promise<void> {
    await this.#primary.close();
    await this.#repaired.close();
  }
}
