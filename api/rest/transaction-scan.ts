/**
 * Reads the transactions of blocks for lists and streams. The ledger's database names the blocks of a
 * creator, and only those are read. Their envelopes are examined in slices, and consensus runs between
 * the slices.
 */

import { headerTypeNames } from '../../ledger/creator.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import type { ContentJson } from '../json-types.ts';
import type { ChannelPort } from '../port.ts';
import type { ParsedBlock } from './block-cache.ts';
import { placeIn } from './block-head.ts';
import { enumParameter, parameter } from './schemas/parameters.ts';
import { contentAt, type Decoding, listedTransactionText } from './transaction-content.ts';
import { createTurnQueue } from './turn-queue.ts';

export const filterParameters = {
  creator: parameter<string, undefined>(
    'Only transactions of this creator: its fingerprint in hex, or else its MSP id',
    { type: 'string', minLength: 1, maxLength: 256 },
    undefined,
  ),
  type: enumParameter('Only transactions of this type', headerTypeNames, undefined),
};

export type ScanOptions = {
  /** An MSP id or a fingerprint. */
  readonly creator?: string | undefined;
  readonly type?: string | undefined;
  readonly decode: Decoding | undefined;
  /** True if each transaction has the member `block`. */
  readonly hasPlace: boolean;
};

/** `text`: its JSON. */
export type Match = { readonly index: number; readonly text: string };

/** `next`: the index of the first transaction that was not examined. */
export type Slice = { readonly matches: readonly Match[]; readonly next: number };

/** Costs are in bytes of data. Parsing the headers of an envelope costs as much as this number. */
const envelopeCost = 512;
/** Reading a block, besides its envelopes. */
const blockCost = 4096;
/** A few milliseconds. */
const costPerTurnMax = 1 << 18;
const blocksPerLookUp = 128;
const waitForTurn = createTurnQueue();

/** The scan of one request. */
export class TransactionScan {
  readonly #sha256: Crypto['sha256'];
  readonly #options: ScanOptions;
  #cost = 0;
  #costAtLastTurn = 0;
  /** The blocks of the creator that the last look-up has found, and the number at which it ended. */
  #found: { readonly numbers: readonly BlockNumber[]; readonly end: BlockNumber } = {
    numbers: [],
    end: 0,
  };

  constructor(sha256: Crypto['sha256'], options: ScanOptions) {
    this.#sha256 = sha256;
    const lowerCase = options.creator?.toLowerCase() ?? '';
    this.#options = isFingerprint(lowerCase) ? { ...options, creator: lowerCase } : options;
  }

  /** The work so far, in bytes. */
  get cost(): number {
    return this.#cost;
  }

  /**
   * Skips the blocks from `from` on that have no transaction of the creator, at most up to the height.
   * `from` must not fall between calls.
   */
  async skipBlocks(port: ChannelPort, from: BlockNumber): Promise<BlockNumber> {
    const { creator } = this.#options;
    const { height } = port;
    if (creator === undefined || from >= height) return from;
    if (from >= this.#found.end) {
      const name = isFingerprint(creator) ? { fingerprint: creator } : { mspId: creator };
      const numbers = await port.ledger.findBlocksByCreator(name, from, blocksPerLookUp);
      // The reader of a pruned block must get its problem.
      if (from < port.chain().oldest) return from;
      const end = numbers.length < blocksPerLookUp ? height : (numbers.at(-1) as number) + 1;
      this.#found = { numbers, end };
    }
    const { numbers, end } = this.#found;
    return Math.min(numbers.find((number) => number >= from) ?? end, end);
  }

  /** Examines transactions from index `from` on: at least one if there is one, perhaps not all. */
  async nextSlice(block: ParsedBlock, from: number, matchesMax: number): Promise<Slice> {
    if (from === 0) this.#cost += blockCost;
    if (this.#isTurnOver) {
      await waitForTurn();
      this.#costAtLastTurn = this.#cost;
    }
    const { decode, hasPlace } = this.#options;
    const matches: Match[] = [];
    let index = from;
    for (; index < block.envelopes.length; index++) {
      if (matches.length === matchesMax || this.#isTurnOver) break;
      this.#cost += envelopeCost + (block.envelopes[index] as Uint8Array).length;
      if (!this.#isMatch(block, index)) continue;
      const place = hasPlace ? { block: placeIn(block.head, index) } : {};
      const text = listedTransactionText(this.#sha256, block, index, decode, place);
      matches.push({ index, text });
      this.#cost += envelopeCost;
    }
    return { matches, next: index };
  }

  get #isTurnOver(): boolean {
    return this.#cost - this.#costAtLastTurn >= costPerTurnMax;
  }

  #isMatch(block: ParsedBlock, index: number): boolean {
    const { creator, type } = this.#options;
    if (creator === undefined && type === undefined) return true;
    const { content } = contentAt(this.#sha256, block, index);
    return (type ?? content.type) === content.type && isBy(content, creator);
  }
}

const isFingerprint = (text: string): boolean => /^[0-9a-f]{64}$/.test(text);

/** A fingerprint never matches an MSP id, which a creator could choose to pass for another one. */
function isBy({ creator }: ContentJson, name: string | undefined): boolean {
  if (name === undefined) return true;
  return name === (isFingerprint(name) ? creator.fingerprint : creator.mspId);
}
