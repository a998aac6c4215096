/**
 * Receipts prove, offline and with public keys only, that an envelope has a certain position in the
 * chain. Fabric's data hash is a single SHA-256 over all envelopes of a block, not a Merkle tree,
 * so a receipt contains the whole block as JSON. `verifyReceipt` rebuilds the block and audits it.
 * Format 2 has a proof of the log instead: `proofs/receipt.ts` verifies both.
 */

import { fromBase64, fromHex, toBase64, toHex } from '../../base/text.ts';
import { encodeBlock, parseBlock } from '../block.ts';
import { decodeSignedValue } from '../block-record.ts';
import { certificateMetadata, parseCertificate } from '../certificate.ts';
import type { ChannelConfig } from '../config/config.ts';
import type { Crypto } from '../crypto-interface.ts';
import { computeEnvelopeId } from '../envelope.ts';
import { type FaultModel, faultModelOf } from '../fault-model.ts';
import type { BlockNumber, ChannelId, Digest } from '../types.ts';
import { type Anchor, readAnchor } from './anchor.ts';
import {
  hasCorrectSigner,
  requireBlock,
  requireConfigs,
  requireProved,
} from './block-rejection.ts';
import { type Rejected, Rejection, toRejected } from './rejection.ts';
import { type Restarted, restartsOf } from './restarts.ts';

/**
 * A receipt as JSON. Hashes and IDs are lowercase hex, other bytes base64, block numbers decimal
 * strings.
 */
export type Receipt = {
  readonly version: 1;
  readonly channel: ChannelId;
  readonly genesisHash: Digest;
  readonly id: Digest;
  readonly envelope: string;
  readonly index: number;
  readonly header: {
    readonly number: string;
    readonly previousHash: string;
    readonly dataHash: Digest;
  };
  readonly metadataValue: string;
  readonly signatures: readonly {
    readonly consenter: number;
    readonly identifierHeader: string;
    readonly signature: string;
  }[];
  readonly inclusion: { readonly kind: 'data'; readonly envelopes: readonly string[] };
  readonly members: {
    /** Number of the config block whose consenters signed. */
    readonly configBlock: string;
    /**
     * All config blocks after block 0, up to and including `configBlock`. They connect the
     * consenters of block 0 to the signers.
     */
    readonly blocks: readonly string[];
  };
};

export type ReceiptSource = {
  readonly channel: ChannelId;
  /** Header hash of block 0. */
  readonly genesisHash: Digest;
  /** The certified block that contains the envelope, and the envelope's index in it. */
  readonly blockBytes: Uint8Array;
  readonly index: number;
  /**
   * All config blocks between block 0 and this block, both exclusive, oldest first. Default: none.
   */
  readonly configBlocks?: readonly Uint8Array[];
};

/**
 * Creates a receipt without verifying the block. Undefined if the block is malformed or has no
 * envelope at `index`.
 */
export function makeReceipt(crypto: Crypto, source: ReceiptSource): Receipt | undefined {
  const block = parseBlock(source.blockBytes);
  const envelope = block?.data[source.index];
  const certificate = block && parseCertificate(block.metadata);
  if (!block || !envelope || !certificate) return undefined;
  const configBlocks = source.configBlocks ?? [];
  const newestConfig = configBlocks.at(-1);
  return {
    version: 1,
    channel: source.channel,
    genesisHash: source.genesisHash,
    id: toHex(computeEnvelopeId(crypto.sha256, envelope)),
    envelope: toBase64(envelope),
    index: source.index,
    header: {
      number: String(block.header.number),
      previousHash: toHex(block.header.previousHash),
      dataHash: toHex(block.header.dataHash),
    },
    metadataValue: toBase64(certificate.value),
    signatures: certificate.signatures.map(({ consenter, identifierHeader, signature }) => ({
      consenter,
      identifierHeader: toBase64(identifierHeader),
      signature: toBase64(signature),
    })),
    inclusion: { kind: 'data', envelopes: block.data.map(toBase64) },
    members: {
      configBlock: String((newestConfig && parseBlock(newestConfig)?.header.number) ?? 0),
      blocks: configBlocks.map(toBase64),
    },
  };
}

export type ReceiptVerdict =
  | (Restarted & {
      readonly ok: true;
      readonly signatures: number;
      readonly quorum: number;
      readonly n: number;
      /** That of the orderers that have signed. It says which faults the receipt withstands. */
      readonly faultModel: FaultModel;
      readonly block: BlockNumber;
      readonly index: number;
      /**
       * `anyone`: nothing shows that the orderers have checked the signature of the transaction, so its creator may be
       * forged.
       */
      readonly writers: ChannelConfig['settings']['writers'];
      /** The agreed time of the block in ms since 1970; 0 if it has none. */
      readonly timeMs: number;
      /** The keys of the orderers, in PEM. If one is the creator, it has signed for a client. */
      readonly ordererKeys: readonly string[];
    })
  | Rejected;

/**
 * Verifies a receipt against a trusted block 0 or anchor. `receipt` may be any JSON value: invalid input
 * returns a reason and never throws.
 */
export function verifyReceipt(
  crypto: Crypto,
  receipt: unknown,
  trusted: Uint8Array,
): ReceiptVerdict {
  try {
    const anchor = readAnchor(crypto, trusted);
    requireKnownForm(receipt);
    const index = property(receipt, 'index');
    const blockBytes = rebuildBlock(receipt);
    const configBlocks = configBlocksOf(receipt);
    const { before, after } = auditReceipt(crypto, anchor, receipt, configBlocks, blockBytes);
    // The block is valid. All other members of the receipt must match it.
    const expected = makeReceipt(crypto, {
      channel: anchor.genesis.channel,
      genesisHash: toHex(anchor.genesis.hash),
      blockBytes,
      configBlocks,
      index: typeof index === 'number' ? index : malformed('index'),
    });
    if (expected === undefined)
      throw new Rejection('forged', 'the block has no envelope at this index');
    requireMembers(expected, receipt);
    const { n, quorum } = before.faultModel;
    // Fabric's Raft orderers tolerate only crashes, whatever the model of later blocks is.
    const isRaftBlock = after.config.acceptsRaftBlocks === true;
    const faultModel = isRaftBlock ? faultModelOf('crash', n) : before.faultModel;
    const signatures = expected.signatures.length;
    const block = Number(expected.header.number);
    const { writers } = before.settings;

    return {
      ok: true,
      signatures,
      quorum,
      n,
      faultModel,
      block,
      index: expected.index,
      writers,
      timeMs: decodeSignedValue(decodeBytes(expected.metadataValue)).timeMs,
      ordererKeys: before.consenters.map(({ identity }) => identity),
      ...restartsOf(after.config),
    };
  } catch (error) {
    return toRejected(error);
  }
}

function requireKnownForm(receipt: unknown): void {
  if (typeof receipt === 'string' || ArrayBuffer.isView(receipt))
    throw new Error('the receipt is not an object: parse its JSON first');
  const version = property(receipt, 'version');
  if (typeof version === 'number' && version > 1)
    throw new Rejection('unproven', `the receipt has format ${version}, of a later version`);
}

/** Returns the config under which the block is signed, and the chain that ends with it. */
function auditReceipt(
  crypto: Crypto,
  anchor: Anchor,
  receipt: unknown,
  configBlocks: readonly Uint8Array[],
  blockBytes: Uint8Array,
) {
  try {
    const before = requireConfigs(crypto, anchor, configBlocks);
    const after = requireBlock(crypto, anchor, before, blockBytes);
    requireProved(anchor, after.height - 1);
    return { before, after };
  } catch (error) {
    const { reason, why } = toRejected(error);
    const named = property(receipt, 'genesisHash');
    if (reason !== 'forged' && typeof named === 'string' && named !== toHex(anchor.genesis.hash))
      throw new Rejection('other-chain', `the receipt names another block 0, and ${why}`);
    if (reason !== 'abandoned' && reason !== 'other-members') throw error;
    // One genuine block in the receipt must not make the rest of it look genuine, too.
    if (reason === 'abandoned') {
      const whole = verifyReceipt(crypto, receipt, anchor.genesis.bytes);
      if (!whole.ok) throw new Rejection(whole.reason, whole.why);
      if (hasCorrectSigner(anchor.config, parseBlock(blockBytes)!)) throw error;
    }
    throw new Rejection('unproven', why);
  }
}

/** Rebuilds the block from the receipt's JSON. */
export function rebuildBlock(receipt: unknown): Uint8Array {
  const header = property(receipt, 'header');
  const number = property(header, 'number');
  const hash = (name: string) => fromHex(String(property(header, name))) ?? malformed(name);
  const value = decodeBytes(property(receipt, 'metadataValue'));
  const signatures = arrayProperty(receipt, 'signatures').map((signature) => ({
    consenter: 0, // not encoded: the identifier header contains it
    identifierHeader: decodeBytes(property(signature, 'identifierHeader')),
    signature: decodeBytes(property(signature, 'signature')),
  }));
  return encodeBlock({
    header: {
      number:
        typeof number === 'string' && /^\d{1,15}$/.test(number)
          ? Number(number)
          : malformed('number'),
      previousHash: hash('previousHash'),
      dataHash: hash('dataHash'),
    },
    data: arrayProperty(property(receipt, 'inclusion'), 'envelopes').map(decodeBytes),
    metadata: certificateMetadata(value, signatures, decodeSignedValue(value).lastConfig),
  });
}

export const configBlocksOf = (receipt: unknown): Uint8Array[] =>
  arrayProperty(property(receipt, 'members'), 'blocks').map(decodeBytes);

/** Throws unless the receipt has exactly the members that follow from its verified parts. */
export function requireMembers(expected: object, receipt: unknown): void {
  const mismatch = findDifference(expected, receipt, 'receipt');
  if (mismatch !== undefined) throw new Rejection('forged', `${mismatch} does not match the block`);
}

export function property(value: unknown, name: string): unknown {
  return typeof value === 'object' && value !== null
    ? (value as Record<string, unknown>)[name]
    : undefined;
}

function arrayProperty(value: unknown, name: string): unknown[] {
  const items = property(value, name);
  return Array.isArray(items) ? items : malformed(name);
}

export function decodeBytes(value: unknown): Uint8Array {
  return (typeof value === 'string' ? fromBase64(value) : undefined) ?? malformed('base64');
}

function malformed(field: string): never {
  throw new Error(`the receipt is malformed: ${field}`);
}

/** The path of the first member in which `actual` differs from `expected`. Throws if one is missing, unknown or of another type. */
function findDifference(expected: unknown, actual: unknown, path: string): string | undefined {
  if (typeof actual !== typeof expected) malformed(path);
  if (typeof expected !== 'object' || expected === null)
    return expected === actual ? undefined : path;
  if (actual === null) return path;
  const names = Object.keys(expected);
  for (const name of names) {
    const mismatch = findDifference(
      property(expected, name),
      property(actual, name),
      `${path}.${name}`,
    );
    if (mismatch !== undefined) return mismatch;
  }
  const added = Object.keys(actual as object).find((name) => !Object.hasOwn(expected, name));
  if (added === undefined) return undefined;
  if (Array.isArray(expected)) return path;
  // A database or a person may have added it in good faith, but a reader would take it for verified.
  throw new Error(
    `${path} has the field ${JSON.stringify(added.slice(0, 40))}, which no signature covers: remove it`,
  );
}
