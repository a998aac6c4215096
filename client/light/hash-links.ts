/** Proves blocks without any signature: each header has the hash of the one before it, and a later one is trusted. */

import { fromHex, toHex } from '../../base/text.ts';
import { headerHash, parseBlockHeader } from '../../ledger/block.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { BlockHeader } from '../../ledger/types.ts';
import { findConfigRow, type VerifiedConfig } from '../../ledger/verify/anchor.ts';
import { type Source, VerificationError } from './source.ts';

/** The links are followed backwards in pages of this size, so a liar wastes at most one. */
const pageBlocks = 256;

/**
 * `hash`: the trusted hash of the last of these headers. Returns the hashes that follow from it, in the order of the
 * headers. Those up to the last broken link are missing, so the result is as long as the list only if all are proved.
 */
export function followLinks(
  { sha256 }: Pick<Crypto, 'sha256'>,
  headers: readonly (BlockHeader | undefined)[],
  hash: Uint8Array,
): Uint8Array[] {
  const proved: Uint8Array[] = [];
  let expected = hash;
  for (const header of headers.toReversed()) {
    const own = header && headerHash(sha256, header);
    if (own === undefined || !equalBytes(own, expected)) break;
    proved.push(own);
    expected = header!.previousHash;
  }
  return proved.reverse();
}

/** Proves the blocks before an anchor. */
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
    const headers: (BlockHeader | undefined)[] = [];
    const count = last + 1 - first;
    for (let length = -1; length < headers.length && headers.length < count;) {
      signal.throwIfAborted();
      length = headers.length;
      // Copies, because a view would keep its whole block in memory.
      for (const bytes of (await source.blocks(first + length, count - length, signal)).slice(
        0,
        count - length,
      ))
        headers.push(copyOf(parseBlockHeader(bytes)));
    }
    const hashes = followLinks(this.#crypto, headers, fromHex(this.#marks.get(last)!)!);
    if (hashes.length < count)
      throw new VerificationError(`no hash links lead from block ${first} to the trust anchor`);
    return new Map(hashes.map((hash, row) => [first + row, toHex(hash)]));
  }
}

const copyOf = (header: BlockHeader | undefined): BlockHeader | undefined =>
  header && {
    ...header,
    previousHash: Uint8Array.from(header.previousHash),
    dataHash: Uint8Array.from(header.dataHash),
  };
