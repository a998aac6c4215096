/** Proves blocks without any signature: each header has the hash of the one before it, and a later one is trusted. */
import { toHex } from '../../base/text.ts';
import { headerHash, parseBlockHeader } from '../../ledger/block.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { findConfigRow, type VerifiedConfig } from '../../ledger/verify/anchor.ts';
import { type Source, VerificationError } from './source.ts';

/** The links are followed backwards in pages of this size, so a liar wastes at most one. */
const pageBlocks = 256;

export class HashLinks {
  readonly #crypto: Crypto;
  readonly #configs: readonly VerifiedConfig[];
  /** The hashes of the config blocks, and of the first block of each page that was read. */
  readonly #marks: Map<number, string>;
  #lastPage = new Map<number, string>();

  /** `configs`: those of an anchor. */
  constructor(crypto: Crypto, configs: readonly VerifiedConfig[]) {
    this.#crypto = crypto;
    this.#configs = configs;
    this.#marks = new Map(configs.map(({ block, hash }) => [block, toHex(hash)]));
  }

  /** The header hash of a block before the anchor, in hex. After a failure, the next call continues the work. */
  async hashAt(
    source: Pick<Source, 'blocks'>,
    number: number,
    signal: AbortSignal,
  ): Promise<string> {
    let hash = this.#marks.get(number) ?? this.#lastPage.get(number);
    let last = this.#configs[findConfigRow(this.#configs, number) + 1]!.block;
    while (hash === undefined) {
      const pageStart = pageBlocks * Math.floor((last - 1) / pageBlocks);
      if (pageStart < number || !this.#marks.has(pageStart)) {
        const page = await this.#readPage(source, Math.max(number, pageStart), last, signal);
        if (pageStart >= number) this.#marks.set(pageStart, page.get(pageStart)!);
        this.#lastPage = page;
      }
      hash = this.#marks.get(number) ?? this.#lastPage.get(number);
      last = pageStart;
    }
    return hash;
  }

  async #readPage(
    source: Pick<Source, 'blocks'>,
    first: number,
    last: number,
    signal: AbortSignal,
  ) {
    const hashes = new Map<number, string>();
    const broken = new VerificationError(`no hash links lead from block ${first} to the anchor`);
    for (let next = first; next <= last; ) {
      signal.throwIfAborted();
      const blocks = await source.blocks(next, last + 1 - next, signal);
      if (blocks.length === 0) throw broken;
      for (const bytes of blocks.slice(0, last + 1 - next)) {
        const header = parseBlockHeader(bytes);
        if (header?.number !== next) throw broken;
        if (next > first && toHex(header.previousHash) !== hashes.get(next - 1)) throw broken;
        hashes.set(next++, toHex(headerHash(this.#crypto.sha256, header)));
      }
    }
    if (hashes.get(last) !== this.#marks.get(last)) throw broken;
    return hashes;
  }
}
