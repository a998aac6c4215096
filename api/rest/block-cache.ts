/**
 * Caches the heads of blocks, parsed blocks and their JSON for all routes that read blocks. A certified
 * block never changes, so a thousand streams that follow the chain read and parse each block once.
 */
import { LRUCache } from 'lru-cache';
import { headerHash, parseBlock } from '../../ledger/block.ts';
import type { BlockRecord } from '../../ledger/block-record.ts';
import { parseCertificate } from '../../ledger/certificate.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import type { BlockNumber, Place } from '../../ledger/types.ts';
import { describeHeader } from '../formats/header-json.ts';
import type { PlaceJson } from '../formats/json-types.ts';
import { isProblem, type Problem, problem } from '../http/errors.ts';
import type { ChannelPort, Unreadable } from '../port.ts';
import { type BlockHead, blockText, placeIn, placeJson } from './block-head.ts';
import { base64, formatNumber, hex } from './text.ts';

/** How much of its transactions the JSON of a block contains. */
export type TransactionDetail = 'ids' | 'full' | 'none';

/** Hex digits of a SHA-256. */
const digestLength = 64;

/** A parsed block. Its JSON is built on first use and kept. */
export class ParsedBlock {
  readonly head: BlockHead;
  readonly bytes: Uint8Array;
  readonly envelopes: readonly Uint8Array[];
  readonly #sha256: Crypto['sha256'];
  readonly #jsonByDetail = new Map<TransactionDetail, string>();

  constructor(
    sha256: Crypto['sha256'],
    head: BlockHead,
    bytes: Uint8Array,
    envelopes: readonly Uint8Array[],
  ) {
    this.#sha256 = sha256;
    this.head = head;
    this.bytes = bytes;
    this.envelopes = envelopes;
  }

  toJson(detail: 'ids' | 'full'): string {
    let text = this.#jsonByDetail.get(detail);
    if (text === undefined) {
      const idOf = (envelope: Uint8Array): string => hex(computeEnvelopeId(this.#sha256, envelope));
      const transactions =
        detail === 'ids'
          ? this.envelopes.map(idOf)
          : this.envelopes.map((bytes) => ({ id: idOf(bytes), envelope: base64(bytes) }));
      text = blockText(this.head, transactions);
      this.#jsonByDetail.set(detail, text);
    }
    return text;
  }

  /** The length of `toJson(detail)`, which may have megabytes, without building it. */
  jsonLength(detail: 'ids' | 'full'): number {
    const { envelopes } = this;
    const frame = blockText(this.head, []).length + Math.max(0, envelopes.length - 1);
    if (detail === 'ids') return frame + envelopes.length * (digestLength + '""'.length);
    const itemFrame = '{"id":"","envelope":""}'.length + digestLength;
    const base64Length = envelopes.reduce((sum, { length }) => sum + 4 * Math.ceil(length / 3), 0);
    return frame + envelopes.length * itemFrame + base64Length;
  }
}

/** A block with some detail of its transactions. `text` returns its `BlockJson`. */
export type BlockView = {
  readonly head: BlockHead;
  readonly text: () => string;
  readonly textLength: () => number;
};

function viewOfHead(head: BlockHead): BlockView {
  const text = blockText(head);
  return { head, text: () => text, textLength: () => text.length };
}

export function viewOf(block: ParsedBlock, detail: TransactionDetail): BlockView {
  const { head } = block;
  if (detail === 'none') return viewOfHead(head);
  return { head, text: () => block.toJson(detail), textLength: () => block.jsonLength(detail) };
}

/** The memory of a head, besides that of each signature. */
const headBytes = 1_000;
const signatureBytes = 400;

type Entry = BlockHead | ParsedBlock | Problem;

/** The entries of all channels, which share one limit of memory. */
export type SharedCache = LRUCache<string, Entry, () => Promise<Entry>>;

/** Reads of the same entry at the same time share one load. */
export const createSharedCache = (bytesMax: number): SharedCache =>
  new LRUCache({
    maxSize: Math.max(1, bytesMax),
    sizeCalculation: bytesOf,
    fetchMethod: (_key, _stale, { context: load }) => load(),
    // Readers get the result of a load also if its entry was evicted meanwhile.
    ignoreFetchAbort: true,
  });

/** A problem counts as too large, so that it is not kept. */
function bytesOf(entry: Entry): number {
  if (isProblem(entry)) return Number.MAX_SAFE_INTEGER;
  if (entry instanceof ParsedBlock) return entry.bytes.length;
  return headBytes + signatureBytes * entry.header.certificate.signatures.length;
}

let cacheCount = 0;

export type BlockCache = ReturnType<typeof createBlockCache>;

/** The blocks of one channel. */
export function createBlockCache(port: ChannelPort, sha256: Crypto['sha256'], cache: SharedCache) {
  /** Not the name of the channel: after its removal, another chain may get that name. */
  const keyPrefix = `${cacheCount++} `;

  /** From the ledger's database: the block is not read. */
  function readHead(number: BlockNumber): Promise<BlockHead | Problem> {
    return fetchEntry(`head ${number}`, () => loadHead(number));
  }

  /** The place of a certified transaction, with hash and time of its block if these can be read. */
  async function readPlace(place: Place): Promise<PlaceJson> {
    const head = await readHead(place.block);
    return isProblem(head) ? placeJson(place) : placeIn(head, place.index);
  }

  /** If the block is pruned or damaged, the next one may still have its hash. */
  async function readHash(number: BlockNumber): Promise<string | Problem> {
    const head = await readHead(number);
    if (!isProblem(head)) return head.header.hash;
    const next = await readHead(number + 1);
    return isProblem(next) ? head : next.header.previousHash;
  }

  function read(number: BlockNumber): Promise<ParsedBlock | Problem> {
    return fetchEntry(`block ${number}`, () => loadBlock(number));
  }

  /** Reads the block only if its transactions are needed. */
  async function readView(
    number: BlockNumber,
    detail: TransactionDetail,
  ): Promise<BlockView | Problem> {
    if (detail === 'none') {
      const head = await readHead(number);
      return isProblem(head) ? head : viewOfHead(head);
    }
    const block = await read(number);
    return isProblem(block) ? block : viewOf(block, detail);
  }

  /**
   * The config blocks between block 0 and block `number`, oldest first. With them, a verifier that trusts only block 0 can
   * derive the consenters of a later block. The search goes backwards: each block names the newest config block up to itself.
   */
  async function readConfigsBelow(number: BlockNumber): Promise<Uint8Array[] | Problem> {
    const configBlocks: Uint8Array[] = [];
    for (let next = number - 1; next > 0;) {
      const head = await readHead(next);
      if (isProblem(head)) return head;
      if (head.lastConfig === 0) break;
      const configBlock = await read(head.lastConfig);
      if (isProblem(configBlock)) return configBlock;
      configBlocks.unshift(configBlock.bytes);
      next = head.lastConfig - 1;
    }
    return configBlocks;
  }

  function clear(): void {
    for (const key of [...cache.keys()]) if (key.startsWith(keyPrefix)) cache.delete(key);
  }

  function fetchEntry<T extends Entry>(name: string, load: () => Promise<T>): Promise<T> {
    return cache.fetch(keyPrefix + name, { context: load }) as Promise<T>;
  }

  async function loadHead(number: BlockNumber): Promise<BlockHead | Problem> {
    const record = number < port.height ? await port.record(number) : undefined;
    return record === undefined || 'kind' in record ? problemOf(number, record) : toHead(record);
  }

  async function loadBlock(number: BlockNumber): Promise<ParsedBlock | Problem> {
    const stored = number < port.height ? await port.ledger.block(number) : undefined;
    if (stored?.kind !== 'block') return problemOf(number, stored);
    const { bytes } = stored;
    const block = parseBlock(bytes);
    if (block === undefined) return damagedProblem(number, 'it cannot be parsed');
    const { header, metadata, data } = block;
    const head = toHead({
      number,
      hash: hex(headerHash(sha256, header)),
      header,
      metadata,
      count: data.length,
      size: bytes.length,
    });
    return isProblem(head) ? head : new ParsedBlock(sha256, head, bytes, data);
  }

  function toHead({
    number,
    hash,
    header,
    metadata,
    count,
    size,
  }: Omit<BlockRecord, 'timeMs'>): BlockHead | Problem {
    const certificate = parseCertificate(metadata);
    if (certificate === undefined)
      return damagedProblem(number, 'its certificate cannot be parsed');
    const json = describeHeader(header, hash, certificate, port.writersAt(number));
    const etagPrefix = `${hash.slice(0, 16)}.${hex(sha256(...metadata)).slice(0, 16)}`;
    return { number, lastConfig: certificate.lastConfig, header: json, count, size, etagPrefix };
  }

  function problemOf(number: BlockNumber, found: Unreadable | undefined): Problem {
    if (found?.kind === 'damaged') return damagedProblem(number, found.why);
    const { height, oldest } = port.chain();
    const extensions = { height: String(height), oldest: String(oldest) };
    if (number >= height) {
      return problem(
        'no-such-block',
        `Block ${formatNumber(number)} does not exist yet; the height is ${height}.`,
        extensions,
      );
    }
    return number < oldest
      ? problem('pruned', `Block ${number} was pruned; the oldest block is ${oldest}.`, extensions)
      : problem('catching-up', `Block ${number} is being fetched from other orderers.`, extensions);
  }

  return { readHead, readPlace, readHash, read, readView, readConfigsBelow, clear };
}

function damagedProblem(number: BlockNumber, reason: string): Problem {
  return problem('damaged-block', `The copy of block ${number} is damaged: ${reason}.`);
}
