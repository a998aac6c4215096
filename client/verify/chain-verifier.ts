/**
 * Verifies blocks and headers, as orderers serve them, against a trusted block 0. The checks are those of
 * `ledger/verify/audit.ts`. This file rebuilds the stored form from JSON, and compares the other members of
 * the JSON with what was verified.
 */

import type {
  BlockJson,
  CreatorJson,
  HeaderEventJson,
  HeaderJson,
} from '../../api/formats/json-types.ts';
import { formatPosition } from '../../api/formats/positions.ts';
import { fromBase64, fromHex, toHex } from '../../base/text.ts';
import { type Block, encodeBlock, parseBlock } from '../../ledger/block.ts';
import {
  certificateMetadata,
  parseCertificate,
  parseConsenterMetadata,
} from '../../ledger/certificate.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { type Anchor, configFor, readAnchor } from '../../ledger/verify/anchor.ts';
import type { ChainHead } from '../../ledger/verify/audit.ts';
import {
  requireBlock,
  requireHeader,
  requireLink,
  requireProved,
  type SignedHeader as Signed,
} from '../../ledger/verify/block-rejection.ts';
import { type Rejected, Rejection, toRejected } from '../../ledger/verify/rejection.ts';
import { type Restarted, restartsOf } from '../../ledger/verify/restarts.ts';
import { readEnvelope } from '../sign/create-envelope.ts';

/** `genesis`: block 0 in stored form, or the file of an anchor, from a source that the application trusts. */
export type Trust = { readonly crypto: Crypto; readonly genesis: Uint8Array };

/** A transaction of a verified block. */
export type VerifiedTransaction = Restarted & {
  readonly id: string;
  /** A name of common.HeaderType, such as `MESSAGE` or `CONFIG`. */
  readonly type: string;
  /** Not authenticated in a channel with `writers=anyone`, where the signatures of clients are not verified. */
  readonly creator: CreatorJson;
  /** The agreed time of the block, in RFC 3339. Null in block 0 and in blocks of Fabric's own orderers. */
  readonly time: string | null;
  readonly data: Uint8Array;
  readonly block: number;
  readonly index: number;
  /** With this text, `transactionStream` continues after this transaction. */
  readonly position: string;
};

export type VerifiedHeader = Restarted & {
  readonly number: number;
  readonly hash: string;
  /** The agreed time, as that of a transaction. */
  readonly time: string | null;
};

export type VerifiedBlock = VerifiedHeader & {
  readonly transactions: readonly VerifiedTransaction[];
};

export type ChainVerdict<Verified> = ({ readonly ok: true } & Verified) | Rejected;

/**
 * Takes blocks or headers in ascending order. Blocks may be left out, except config blocks after the anchor, which
 * name the signers of the following ones. The link of a block is verified if it directly follows the last
 * valid one. Invalid input returns a reason, never throws, and changes nothing.
 */
export class ChainVerifier {
  readonly #trust: Trust;
  readonly #anchor: Anchor | undefined;
  /** The chain that ends with the last valid block. */
  #head: ChainHead;

  /** Begins after the block of `config`, which must be trusted, or else after block 0. Throws if `genesis` is none. */
  constructor(trust: Trust, config?: ChannelConfig) {
    this.#trust = trust;
    this.#anchor = config ? undefined : readAnchor(trust.crypto, trust.genesis);
    const first = config ?? this.#anchor!.genesis;
    this.#head = { height: first.block + 1, tip: first.hash, config: first };
  }

  /** The number of the newest valid config block. */
  get lastConfigBlock(): number {
    return this.#head.config.block;
  }

  /** `block`: common.Block, or the JSON of a block with `transactions=full`. */
  verifyBlock(block: Uint8Array | BlockJson): ChainVerdict<VerifiedBlock> {
    return toVerdict(() => {
      const json = ArrayBuffer.isView(block) ? undefined : block;
      const bytes = json === undefined ? (block as Uint8Array) : rebuildBlock(json);
      const [parsed, head] = this.#auditBlock(bytes);
      const header = this.#describe(parsed, head, json);
      const transactions = describeTransactions(this.#trust.crypto, header, parsed.data);
      if (json !== undefined) compareContents(json, bytes, transactions);
      this.#head = head;
      return { ...header, transactions };
    });
  }

  /** As `verifyBlock` for common.Block, without the work of describing its transactions. */
  verifyStored(bytes: Uint8Array): ChainVerdict<VerifiedHeader> {
    return toVerdict(() => {
      const [parsed, head] = this.#auditBlock(bytes);
      this.#head = head;
      return this.#describe(parsed, head);
    });
  }

  /** The header of a config block needs the member `configBlock`, as in the stream of headers. */
  verifyHeader(json: HeaderEventJson): ChainVerdict<VerifiedHeader> {
    return toVerdict(() => {
      const signed = rebuildHeader(json);
      let head: ChainHead;
      if (json.kind === 'config' || json.configBlock !== undefined) {
        const bytes = decode(fromBase64, json.configBlock, 'configBlock');
        const data = parseBlock(bytes)?.data;
        if (data && !equalBytes(bytes, encodeBlock({ ...signed, data })))
          throw new Rejection(
            'forged',
            `the header of block ${json.number} is not that of its configBlock`,
          );
        [, head] = this.#auditBlock(bytes);
      } else {
        head = this.#follow(signed, (config) =>
          requireHeader(this.#trust.crypto, this.#anchor, config, signed),
        );
      }
      const header = this.#describe(signed, head, json);
      this.#head = head;
      return header;
    });
  }

  #auditBlock(bytes: Uint8Array): [Block, ChainHead] {
    const { crypto, genesis } = this.#trust;
    const block = parseBlock(bytes);
    if (block === undefined) throw new Error('the block is not canonically encoded');
    if (block.header.number === 0 && this.#head.height === 1) {
      if (!equalBytes(bytes, readAnchor(crypto, genesis).genesis.bytes))
        throw new Rejection('other-chain', 'block 0 is not the trusted one');
      return [block, this.#head];
    }
    const audit = (config: ChannelConfig) => requireBlock(crypto, this.#anchor, config, bytes);
    return [block, this.#follow(block, audit)];
  }

  #configFor({ header }: Pick<Signed, 'header'>): ChannelConfig {
    const { config } = this.#head;
    return this.#anchor ? configFor(this.#anchor, config, header.number) : config;
  }

  /** Returns the chain that ends with this block. The link comes after the audit, because only then it shows a second history. */
  #follow(signed: Signed, audit: (config: ChannelConfig) => ChainHead): ChainHead {
    const [{ number }, { height }] = [signed.header, this.#head];
    if (number < height)
      throw new Rejection('unproven', `block ${number} does not come after block ${height - 1}`);
    const head = audit(this.#configFor(signed));
    if (number === height) requireLink(this.#head, signed.header);
    if (this.#anchor) requireProved(this.#anchor, number);
    return head;
  }

  /** Describes a valid block, after which the chain is `head`. Throws if its JSON says something else. */
  #describe({ header, metadata }: Signed, head: ChainHead, json?: HeaderJson): VerifiedHeader {
    const { number } = header;
    const { consenterMetadata, signatures } = parseCertificate(metadata)!;
    const agreed = parseConsenterMetadata(consenterMetadata);
    const time = agreed === undefined ? null : new Date(agreed.timeMs).toJSON();
    const verified = { number, hash: toHex(head.tip), time, ...restartsOf(head.config) };
    if (json === undefined) return verified;
    const kind = head.config.block === number ? 'config' : 'transactions';
    const sequence = agreed === undefined ? null : String(agreed.sequence);
    compare(json, json, { number: String(number), hash: verified.hash, time, sequence, kind });
    compare(json, json.certificate, { lastConfig: String(head.config.block) });
    for (const [index, { consenter }] of signatures.entries())
      compare(json, json.certificate.signatures[index], { consenter });
    // Version 0.1 omits this member. A config block may name the rule before it, or its own.
    if (json.writers !== undefined && json.writers !== this.#configFor({ header }).settings.writers)
      compare(json, json, { writers: head.config.settings.writers });
    return verified;
  }
}

export function describeTransactions(
  { sha256 }: Crypto,
  header: VerifiedHeader,
  envelopes: readonly Uint8Array[],
): VerifiedTransaction[] {
  const { number: block, hash, time } = header;
  const restarted = restartsOf(header);
  return envelopes.map((envelope, index) => {
    // After the last transaction, a follower does not need the block again, which may then be pruned.
    const position = formatPosition(block, hash, index + 1 < envelopes.length ? index : undefined);
    const { id, type, creator, data } = readEnvelope(sha256, envelope);
    return { id, type, time, creator, data, block, index, position, ...restarted };
  });
}

function compareContents(
  json: BlockJson,
  bytes: Uint8Array,
  transactions: readonly VerifiedTransaction[],
): void {
  compare(json, json, { bytes: String(bytes.length), count: transactions.length });
  for (const { id, index } of transactions) compare(json, json.transactions?.[index], { id });
}

/** Throws unless a part of the JSON of a block has the verified members. */
function compare({ number }: HeaderJson, part: unknown, verified: object): void {
  for (const [name, value] of Object.entries(verified)) {
    if (Object(part)[name] !== value)
      throw new Rejection('forged', `the field ${name} in the JSON of block ${number} is false`);
  }
}

export function rebuildBlock(json: BlockJson): Uint8Array {
  const data = listOf(json?.transactions, 'transactions').map((transaction) =>
    decode(fromBase64, Object(transaction).envelope, 'envelope'),
  );
  return encodeBlock({ ...rebuildHeader(json), data });
}

export function rebuildHeader(json: HeaderJson): Signed {
  const toNumber = (text: string) => (/^\d{1,15}$/.test(text) ? Number(text) : undefined);
  const toHash = (text: string) => (text.length === 64 ? fromHex(text) : undefined);
  const number = decode(toNumber, json?.number, 'number');
  const header = {
    number,
    previousHash: decode(number === 0 ? fromHex : toHash, json.previousHash, 'previousHash'),
    dataHash: decode(toHash, json.dataHash, 'dataHash'),
  };
  const { metadataValue, signatures, lastConfig } = Object(json.certificate);
  const metadata = certificateMetadata(
    decode(fromBase64, metadataValue, 'metadataValue'),
    listOf(signatures, 'signatures').map((each) => ({
      consenter: 0, // not encoded: the identifier header contains it
      identifierHeader: decode(fromBase64, Object(each).identifierHeader, 'identifierHeader'),
      signature: decode(fromBase64, Object(each).signature, 'signature'),
    })),
    decode(toNumber, lastConfig, 'lastConfig'),
  );
  return { header, metadata };
}

function decode<T>(parse: (text: string) => T | undefined, value: unknown, name: string): T {
  return (typeof value === 'string' ? parse(value) : undefined) ?? malformed(name);
}

const listOf = (value: unknown, name: string): readonly unknown[] =>
  Array.isArray(value) ? value : malformed(name);

function malformed(name: string): never {
  throw new Error(`the field ${name} is missing or malformed`);
}

function toVerdict<Verified>(verify: () => Verified): ChainVerdict<Verified> {
  try {
    return { ok: true, ...verify() };
  } catch (error) {
    return toRejected(error);
  }
}
