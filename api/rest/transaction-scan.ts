/**
 * Reads the transactions of blocks for lists and streams. The ledger's database names the blocks of a
 * creator, and only those are read. Their envelopes are examined in slices, and consensus runs between
 * the slices.
 */

import { oncePerObject } from '../../base/per-object.ts';
import { toHex } from '../../base/text.ts';
import { createTurnQueue } from '../../base/turn-queue.ts';
import type { CreatorName } from '../../ledger/block-record.ts';
import { headerTypeNames } from '../../ledger/creator.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { envelopeIdOf, parseEnvelope } from '../../ledger/envelope.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import { isFingerprint, matchesFilter } from '../formats/envelope-content.ts';
import type { CreatorJson } from '../formats/json-types.ts';
import type { ChannelPort } from '../port.ts';
import { type PlaceHead, placeText } from './block-head.ts';
import type { Step } from './list-range.ts';
import { enumParameter, parameter } from './route-schemas.ts';
import { contentOf, type Decoding, decodeData } from './transaction-content.ts';

export const filterParameters = {
  creator: parameter<string>(
    'Only transactions of this creator: its fingerprint in hex, or else its MSP id',
    { type: 'string', minLength: 1, maxLength: 256 },
  ),
  type: enumParameter('Only transactions of this type', headerTypeNames),
};

export type ScanOptions = {
  /** An MSP id or a fingerprint. */
  readonly creator?: string | undefined;
  readonly type?: string | undefined;
  readonly decode: Decoding | undefined;
  /** True if each transaction has the member `block`. */
  readonly hasPlace: boolean;
  /** −1 reads from the newest transaction to the oldest. Default: 1. */
  readonly step?: Step;
};

/** What a scan reads of a block. */
export type ScannedBlock = { readonly head: PlaceHead; readonly envelopes: readonly Uint8Array[] };

/** `text`: its JSON. */
type Match = { readonly index: number; readonly text: string };

/** `next`: the index of the next transaction to examine, which may lie outside the block. */
type Slice = { readonly matches: readonly Match[]; readonly next: number };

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
  /** The blocks of the creator that the last look-up has found, and the first block that it has not covered. */
  #found: { readonly numbers: readonly BlockNumber[]; readonly end: BlockNumber } | undefined;

  constructor(sha256: Crypto['sha256'], options: ScanOptions) {
    this.#sha256 = sha256;
    this.#options = options;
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
    if (this.#found === undefined || from >= this.#found.end) {
      const numbers = await port.ledger.findBlocksByCreator(nameOf(creator), from, blocksPerLookUp);
      // The reader of a pruned block must get its problem.
      if (from < port.chain().oldest) return from;
      const end = numbers.length < blocksPerLookUp ? height : (numbers.at(-1) as number) + 1;
      this.#found = { numbers, end };
    }
    const { numbers, end } = this.#found;
    return Math.min(numbers.find((number) => number >= from) ?? end, end);
  }

  /**
   * As `skipBlocks`, towards older blocks, and at most to the one before `last`. The database lists blocks
   * only in ascending order, so this searches a span below `from`. The span doubles while it has no block
   * of the creator, and is short again when it has more than one look-up returns.
   */
  async skipBlocksDown(
    port: ChannelPort,
    from: BlockNumber,
    last: BlockNumber,
  ): Promise<BlockNumber> {
    const { creator } = this.#options;
    if (creator === undefined) return from;
    let span = blocksPerLookUp;
    for (let top = from; top >= last;) {
      if (this.#found === undefined || top <= this.#found.end) {
        const start = Math.max(last, top + 1 - span);
        const numbers = await port.ledger.findBlocksByCreator(
          nameOf(creator),
          start,
          blocksPerLookUp,
        );
        this.#cost += blockCost;
        if (numbers.length === blocksPerLookUp && (numbers.at(-1) as number) < top) {
          span = blocksPerLookUp;
          continue;
        }
        // The reader of a pruned block must get its problem.
        const { oldest } = port.chain();
        if (top < oldest) return top;
        this.#found = { numbers, end: Math.max(start, oldest) - 1 };
      }
      const { numbers, end } = this.#found;
      const wanted = numbers.findLast((number) => number <= top && number > end);
      if (wanted !== undefined) return wanted;
      top = end;
      span *= 2;
    }
    return last - 1;
  }

  /** Examines transactions from index `from` on: at least one if there is one, perhaps not all. */
  async nextSlice(block: ScannedBlock, from: number, matchesMax: number): Promise<Slice> {
    const { step = 1 } = this.#options;
    if (from === (step > 0 ? 0 : block.envelopes.length - 1)) this.#cost += blockCost;
    if (this.#isTurnOver) {
      await waitForTurn();
      this.#costAtLastTurn = this.#cost;
    }
    const matches: Match[] = [];
    let index = from;
    for (; index >= 0 && index < block.envelopes.length; index += step) {
      if (matches.length === matchesMax || this.#isTurnOver) break;
      this.#cost += envelopeCost + (block.envelopes[index] as Uint8Array).length;
      const text = this.#describe(block, index);
      if (text === undefined) continue;
      matches.push({ index, text });
      this.#cost += envelopeCost;
    }
    return { matches, next: index };
  }

  get #isTurnOver(): boolean {
    return this.#cost - this.#costAtLastTurn >= costPerTurnMax;
  }

  /**
   * `ListedTransactionJson` as text. Undefined if the transaction does not match the filter. With `JSON.stringify` of one
   * object, a stream of small transactions has two thirds of this rate.
   */
  #describe(block: ScannedBlock, index: number): string | undefined {
    const { decode, hasPlace } = this.#options;
    const envelope = block.envelopes[index]!;
    const { content, data, signer } = contentOf(this.#sha256, envelope);
    if (!matchesFilter(content, this.#options)) return undefined;
    const id = toHex(envelopeIdOf(this.#sha256, envelope, parseEnvelope(envelope) && signer));
    const { type, creator, time, size } = content;
    let text = `{"id":"${id}","index":${index},"type":"${type}","creator":${creatorText(creator)},"time":${quote(time)},"size":${size}`;
    if (hasPlace) text += `,"block":${placeText(block.head, index)}`;
    const decoded = decode && decodeData(data, decode);
    if (decoded === undefined) return `${text}}`;
    return decoded.kind === 'decoded'
      ? `${text},"data":${decoded.json}}`
      : `${text},"dataError":${JSON.stringify(decoded.why)}}`;
  }
}

/** For a text without characters that JSON escapes. */
const quote = (text: string | null): string => (text === null ? 'null' : `"${text}"`);

/** The same object stands for all transactions of a creator. */
const creatorText = oncePerObject((creator: CreatorJson) => JSON.stringify(creator));

const nameOf = (creator: string): CreatorName =>
  isFingerprint(creator) ? { fingerprint: creator.toLowerCase() } : { mspId: creator };
