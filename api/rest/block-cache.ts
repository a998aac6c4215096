/**
 * Caches parsed blocks and their JSON for all routes that read blocks. A certified block never
 * changes, so a thousand streams that follow the chain read and parse each block once.
 */
import { type Block, parseBlock } from '../../ledger/block.ts';
import {
  type Certificate,
  parseCertificate,
  parseConsenterMetadata,
} from '../../ledger/certificate.ts';
import type { Crypto } from '../../ledger/crypto/crypto.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import { type Problem, problem } from '../http/errors.ts';
import type { BlockJson, CertificateJson, HeaderJson, PlaceJson } from '../json-types.ts';
import type { ChannelPort } from '../port.ts';
import { formatNumber } from './schemas/parameters.ts';
import { base64, formatTime, hex } from './text.ts';

/** How much of its transactions the JSON of a block contains. */
export type TransactionDetail = 'ids' | 'full' | 'none';

/** Hex digits of a SHA-256. */
const digestLength = 64;

/** A parsed block. Its JSON is built on first use and kept. */
export class ParsedBlock {
  readonly number: BlockNumber;
  /** Number of the newest config block up to and including this one. */
  readonly lastConfig: BlockNumber;
  readonly bytes: Uint8Array;
  readonly header: HeaderJson;
  readonly envelopes: readonly Uint8Array[];
  /**
   * Depends on the signatures, too: orderers may store different, equally valid certificates of the
   * same block.
   */
  readonly etagPrefix: string;
  readonly #sha256: Crypto['sha256'];
  readonly #jsonByDetail = new Map<TransactionDetail, string>();

  constructor(sha256: Crypto['sha256'], bytes: Uint8Array, block: Block, header: HeaderJson) {
    this.#sha256 = sha256;
    this.number = block.header.number;
    this.lastConfig = Number(header.certificate.lastConfig);
    this.bytes = bytes;
    this.envelopes = block.data;
    this.header = header;
    this.etagPrefix = `${header.hash.slice(0, 16)}.${hex(sha256(...block.metadata)).slice(0, 16)}`;
  }

  place(index: number): PlaceJson {
    const { number, hash, time } = this.header;
    return { number, index, hash, ...(time !== null && { time }) };
  }

  /** `BlockJson` as text. */
  toJson(detail: TransactionDetail): string {
    let text = this.#jsonByDetail.get(detail);
    if (text === undefined) {
      text = JSON.stringify(this.#buildJson(detail));
      this.#jsonByDetail.set(detail, text);
    }
    return text;
  }

  /** The length of `toJson(detail)`, which may have megabytes, without building it. */
  jsonLength(detail: TransactionDetail): number {
    const length = this.toJson('none').length;
    if (detail === 'none') return length;
    const { envelopes } = this;
    const commas = Math.max(0, envelopes.length - 1);
    const frame = ',"transactions":[]'.length + commas;
    if (detail === 'ids') return length + frame + envelopes.length * (digestLength + '""'.length);
    const itemFrame = '{"id":"","envelope":""}'.length + digestLength;
    const base64Length = envelopes.reduce((sum, { length }) => sum + 4 * Math.ceil(length / 3), 0);
    return length + frame + envelopes.length * itemFrame + base64Length;
  }

  #buildJson(detail: TransactionDetail): BlockJson {
    const { envelopes } = this;
    const { certificate, ...header } = this.header;
    const sizes = { bytes: String(this.bytes.length), count: envelopes.length };
    if (detail === 'none') return { ...header, ...sizes, certificate };
    const idOf = (envelope: Uint8Array): string => hex(computeEnvelopeId(this.#sha256, envelope));
    const transactions =
      detail === 'ids'
        ? envelopes.map(idOf)
        : envelopes.map((bytes) => ({ id: idOf(bytes), envelope: base64(bytes) }));
    return { ...header, ...sizes, transactions, certificate };
  }
}

/**
 * The parsed blocks of one channel, least recently used first out, bounded by the size of the
 * stored blocks.
 */
export class BlockCache {
  readonly #port: ChannelPort;
  readonly #sha256: Crypto['sha256'];
  readonly #cachedBytesMax: number;
  readonly #blocks = new Map<BlockNumber, ParsedBlock>();
  readonly #pendingReads = new Map<BlockNumber, Promise<ParsedBlock | Problem>>();
  #cachedBytes = 0;

  constructor(port: ChannelPort, sha256: Crypto['sha256'], cachedBytesMax: number) {
    this.#port = port;
    this.#sha256 = sha256;
    this.#cachedBytesMax = cachedBytesMax;
  }

  read(number: BlockNumber): Promise<ParsedBlock | Problem> {
    const cached = this.#blocks.get(number);
    if (cached !== undefined) return Promise.resolve(this.#insert(number, cached));
    let reading = this.#pendingReads.get(number);
    if (reading === undefined) {
      reading = this.#load(number).finally(() => this.#pendingReads.delete(number));
      this.#pendingReads.set(number, reading);
    }
    return reading;
  }

  async #load(number: BlockNumber): Promise<ParsedBlock | Problem> {
    if (number >= this.#port.height) return this.#missingProblem(number);
    const result = await this.#port.block(number);
    if ('missing' in result) return this.#missingProblem(number);
    if ('damaged' in result) return damagedProblem(number, result.damaged);
    const block = parseBlock(result.bytes);
    const certificate = block && parseCertificate(block.metadata);
    if (!certificate) return damagedProblem(number, 'it cannot be parsed');
    const header = headerJson(result.hash, block, certificate, this.#port.writersAt(number));
    return this.#insert(number, new ParsedBlock(this.#sha256, result.bytes, block, header));
  }

  /**
   * Makes the block the most recently used one, and evicts the least recently used ones above the
   * limit.
   */
  #insert(number: BlockNumber, block: ParsedBlock): ParsedBlock {
    if (!this.#blocks.delete(number)) this.#cachedBytes += block.bytes.length;
    this.#blocks.set(number, block);
    for (const [oldest, { bytes }] of this.#blocks) {
      if (this.#cachedBytes <= this.#cachedBytesMax) break;
      this.#blocks.delete(oldest);
      this.#cachedBytes -= bytes.length;
    }
    return block;
  }

  #missingProblem(number: BlockNumber): Problem {
    const { height, oldest } = this.#port.chain();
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
}

function damagedProblem(number: BlockNumber, reason: string): Problem {
  return problem('damaged-block', `The copy of block ${number} is damaged: ${reason}.`);
}

function headerJson(
  hash: string,
  { header }: Block,
  certificate: Certificate,
  writers: 'listed' | 'anyone',
): HeaderJson {
  const metadata = parseConsenterMetadata(certificate.consenterMetadata);
  return {
    number: String(header.number),
    hash,
    previousHash: hex(header.previousHash),
    dataHash: hex(header.dataHash),
    time: metadata ? formatTime(metadata.timeMs) : null,
    sequence: metadata ? String(metadata.sequence) : null,
    kind: certificate.lastConfig === header.number ? 'config' : 'transactions',
    writers,
    certificate: certificateJson(certificate),
  };
}

function certificateJson(certificate: Certificate): CertificateJson {
  return {
    lastConfig: String(certificate.lastConfig),
    metadataValue: base64(certificate.value),
    signatures: certificate.signatures.map(({ consenter, identifierHeader, signature }) => ({
      consenter,
      identifierHeader: base64(identifierHeader),
      signature: base64(signature),
    })),
  };
}
