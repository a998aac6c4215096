/**
 * Finds blocks by header hash and transactions by envelope ID. The index names candidates; their
 * records and the envelopes themselves decide.
 */
import { parseBlock } from '../block.ts';
import type { Crypto } from '../crypto/crypto.ts';
import { computeEnvelopeId } from '../envelope.ts';
import { equalBytes } from '../protobuf.ts';
import type { BlockNumber, Digest, Place } from '../types.ts';
import type { HashIndex } from './hash-index.ts';
import { hashKinds } from './index-entry.ts';
import { recordedHeaderHash, recordedIndexes } from './record.ts';
import type { RepairableDatabase } from './repairable-database.ts';
import type { Store } from './store.ts';

export type LookupDependencies = {
  readonly crypto: Crypto;
  readonly database: RepairableDatabase;
  readonly index: HashIndex;
};

export type LookupPort = Pick<Store, 'block'> & {
  /** A copy of a block, if it is still in memory. */
  fromMemory(number: BlockNumber): Uint8Array | undefined;
  /** The record of a block that is not durable yet. */
  waitingRecord(number: BlockNumber): Uint8Array | undefined;
};

export class Lookups {
  readonly #dependencies: LookupDependencies;
  readonly #store: LookupPort;

  constructor(dependencies: LookupDependencies, store: LookupPort) {
    this.#dependencies = dependencies;
    this.#store = store;
  }

  async numberOf(headerHash: Digest): Promise<BlockNumber | undefined> {
    const hash = Buffer.from(headerHash, 'hex');
    for (const number of await this.#dependencies.index.find(hash, hashKinds.block)) {
      const record = await this.#record(number);
      if (record !== undefined && equalBytes(recordedHeaderHash(record), hash)) return number;
    }
    return undefined;
  }

  async transaction(envelopeId: Uint8Array): Promise<Place | undefined> {
    for (const block of await this.#dependencies.index.find(envelopeId, hashKinds.transaction)) {
      const record = await this.#record(block);
      for (const index of record === undefined ? [] : recordedIndexes(record, envelopeId)) {
        if (await this.#isTransactionAt(envelopeId, block, index)) return { block, index };
      }
    }
    return undefined;
  }

  async #record(number: BlockNumber): Promise<Uint8Array | undefined> {
    const { database } = this.#dependencies;
    const record = this.#store.waitingRecord(number) ?? (await database.record(number));
    if (record !== undefined) return record;
    await this.#store.block(number); // reports the damage
    return database.rebuildRecord(number);
  }

  /**
   * The record contains only 8 bytes of each envelope ID, so the envelope itself is compared. If it
   * cannot be read, the result is true: the transaction may be there.
   */
  async #isTransactionAt(
    envelopeId: Uint8Array,
    number: BlockNumber,
    index: number,
  ): Promise<boolean> {
    const isAt = (bytes: Uint8Array | undefined): boolean | undefined => {
      const envelope = bytes && parseBlock(bytes)?.data[index];
      return (
        envelope &&
        equalBytes(computeEnvelopeId(this.#dependencies.crypto.sha256, envelope), envelopeId)
      );
    };
    if (
      isAt(this.#store.fromMemory(number) ?? (await this.#dependencies.database.rawBlock(number)))
    )
      return true;
    // Rare: another ID with the same first bytes, or a damaged block. Only an intact block can
    // prove the transaction absent.
    const found = await this.#store.block(number);
    return found.kind !== 'block' || isAt(found.bytes) === true;
  }
}
