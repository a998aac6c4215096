/**
 * The hashes of all blocks up to a trusted one. Each header contains the hash of the block before it,
 * so that the trusted block proves all others. They are read backwards, before any block is stored.
 */
import { type FileHandle, open, rm } from 'node:fs/promises';
import { followLinks } from '../../client/light/hash-links.ts';
import { headerHash } from '../../ledger/block.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { concat, equalBytes } from '../../ledger/protobuf.ts';
import type { BlockHeader } from '../../ledger/types.ts';
import type { VerifiedBlocks } from '../../ledger/verify/verify-blocks.ts';

export interface HeaderSource {
  /** The headers of these blocks, `to` exclusive, or only the first of them. */
  headers(from: number, to: number): Promise<readonly BlockHeader[]>;
}

const hashBytes = 32;
const headersPerRequest = 1_000;

export class ChainHashes {
  readonly #path: string;
  readonly #file: FileHandle;
  /** Number and hash of the lowest block that is proven. */
  #lowest: { readonly number: number; readonly hash: Uint8Array };
  /** Lowered for a source that was too slow, and only for that one. */
  readonly #requestCounts = new Map<HeaderSource, number>();

  private constructor(path: string, file: FileHandle, trusted: BlockHeader) {
    this.#path = path;
    this.#file = file;
    this.#lowest = { number: trusted.number, hash: headerHash(fastestCrypto.sha256, trusted) };
  }

  /** The hashes are in a file: there may be too many for the memory. */
  static async create(path: string, trusted: BlockHeader): Promise<ChainHashes> {
    const hashes = new ChainHashes(path, await open(path, 'w+'), trusted);
    await hashes.#write(hashes.#lowest.number, [hashes.#lowest.hash]);
    return hashes;
  }

  /** All blocks from this one on are proven. */
  get from(): number {
    return this.#lowest.number;
  }

  /**
   * Reads earlier headers from an orderer, down to block `to` at most. Rejects if it lacks them, or
   * has another chain.
   */
  async extend(source: HeaderSource, to: number): Promise<void> {
    // The header of the lowest proven block is read again: it contains the next hash.
    const end = this.from + 1;
    const start = Math.max(to, end - (this.#requestCounts.get(source) ?? headersPerRequest));
    const headers = await source.headers(start, end);
    if (headers.length < end - start) {
      this.#requestCounts.set(source, Math.max(2, Math.floor(headers.length / 2)));
      throw new Error(`it sent ${headers.length} of ${end - start} headers from block ${start} on`);
    }
    this.#requestCounts.delete(source);
    const proven = followLinks(fastestCrypto, headers.slice(0, end - start), this.#lowest.hash);
    if (proven.length < end - start) {
      const number = end - 1 - proven.length;
      throw new Error(`it has another block ${number} than the chain of the joined block`);
    }
    await this.#write(start, proven);
    this.#lowest = { number: start, hash: proven[0] as Uint8Array };
  }

  async #write(number: number, hashes: readonly Uint8Array[]): Promise<void> {
    const bytes = concat(hashes);
    await this.#file.write(bytes, 0, bytes.length, number * hashBytes);
  }

  /** True if these are the hashes of the blocks from this number on. */
  async has(number: number, hashes: Uint8Array): Promise<boolean> {
    const expected = new Uint8Array(hashes.length);
    await this.#file.read(expected, 0, expected.length, number * hashBytes);
    return equalBytes(hashes, expected);
  }

  /** The verified blocks, if all of them belong to the chain. */
  async select(run: VerifiedBlocks): Promise<VerifiedBlocks> {
    const [first] = run.blocks;
    if (first === undefined) return run;
    const hashes = concat(run.blocks.map(({ headerHash }) => headerHash));
    if (await this.has(first.number, hashes)) return run;
    const error = `blocks from ${first.number} on are not those of the joined chain`;
    return { ...run, blocks: [], configBlocks: [], error };
  }

  async close(): Promise<void> {
    await this.#file.close();
    await rm(this.#path, { force: true });
  }
}
