/**
 * A receipt in format 2 has a proof of the log in place of the block, and so discloses no other transaction. Its configs
 * lead from block 0 to the keys that have cosigned the proof. `ledger/verify/receipt.ts` has format 1.
 */
import { toBase64, toHex } from '../base/text.ts';
import type { Crypto } from '../ledger/crypto-interface.ts';
import {
  computeEnvelopeId,
  creatorOf,
  parseEnvelope,
  parseSerializedIdentity,
} from '../ledger/envelope.ts';
import { empty, equalBytes, fromUtf8, toUtf8 } from '../ledger/protobuf.ts';
import {
  type Anchor,
  configsUpTo,
  findConfigRow,
  hasFormerKey,
  isForgeable,
  readAnchor,
  type VerifiedConfig,
} from '../ledger/verify/anchor.ts';
import { requireConfigs } from '../ledger/verify/block-rejection.ts';
import {
  configBlocksOf,
  decodeBytes,
  property,
  type Receipt,
  type ReceiptVerdict,
  requireMembers,
  verifyReceipt as verifyBlockReceipt,
} from '../ledger/verify/receipt.ts';
import { Rejection, toRejected } from '../ledger/verify/rejection.ts';
import { restartsOf } from '../ledger/verify/restarts.ts';
import { formatPolicy } from './chain-policy.ts';
import { parseEntry } from './entry.ts';
import { formatProof, parseProof, verifyProof } from './proof.ts';

export type LogReceipt = Pick<Receipt, 'channel' | 'genesisHash' | 'id' | 'envelope' | 'index'> & {
  readonly version: 2;
  readonly header: Pick<Receipt['header'], 'number'>;
  /** `proof` lacks the envelope. It is in base64, because a mail program may wrap or change the text. */
  readonly inclusion: { readonly kind: 'log'; readonly proof: string };
  /** The configs after block 0, up to the one whose consenters have cosigned. */
  readonly members: Receipt['members'];
};

export const isLogReceipt = (receipt: unknown): boolean => property(receipt, 'version') === 2;

/** Verifies nothing. `proof` has its envelope, and `configs` begin with block 0. */
export function makeLogReceipt(
  { sha256 }: Crypto,
  proof: string,
  configs: readonly VerifiedConfig[],
): LogReceipt {
  const { envelope, ...parsed } = parseProof(proof);
  const { block, index } = parseEntry(parsed.entry);
  const { channel, hash } = configs[0]!;
  return {
    version: 2,
    channel,
    genesisHash: toHex(hash),
    id: toHex(computeEnvelopeId(sha256, envelope)),
    envelope: toBase64(envelope),
    index,
    header: { number: String(block) },
    inclusion: { kind: 'log', proof: toBase64(toUtf8(formatProof(parsed, empty))) },
    members: {
      configBlock: String(configs.at(-1)!.block),
      blocks: configs.slice(1).map(({ bytes }) => toBase64(bytes)),
    },
  };
}

/** The proof of a receipt in format 2, with its envelope. Throws if the receipt is malformed. */
export function proofOfReceipt(receipt: unknown): string {
  const proof = parseProof(
    fromUtf8(decodeBytes(property(property(receipt, 'inclusion'), 'proof'))),
  );
  return formatProof(proof, decodeBytes(property(receipt, 'envelope')));
}

/**
 * Verifies a receipt against a trusted block 0 or anchor. `receipt` may be any JSON value: invalid input
 * returns a reason and never throws.
 */
export function verifyReceipt(
  crypto: Crypto,
  receipt: unknown,
  trusted: Uint8Array,
): ReceiptVerdict {
  if (!isLogReceipt(receipt)) return verifyBlockReceipt(crypto, receipt, trusted);
  try {
    return verifyLogReceipt(crypto, receipt, readAnchor(crypto, trusted));
  } catch (error) {
    return toRejected(error);
  }
}

function verifyLogReceipt(crypto: Crypto, receipt: unknown, anchor: Anchor): ReceiptVerdict {
  const named = property(receipt, 'genesisHash');
  if (typeof named === 'string' && named !== toHex(anchor.genesis.hash))
    throw new Rejection('other-chain', 'the receipt names another block 0');
  const config = requireConfigs(crypto, anchor, configBlocksOf(receipt));
  const configs = configsUpTo(config);
  const policy = formatPolicy(crypto.sha256, configs);
  if (policy === undefined)
    throw new Rejection('unproven', 'there is no log under the last config of the receipt');
  const proof = proofOfReceipt(receipt);
  const verdict = verifyProof(crypto, proof, policy);
  if (!verdict.ok) return verdict;
  requireMembers(makeLogReceipt(crypto, proof, configs), receipt);
  requirePresentKeys(anchor, config);
  const { block, index, timeMs, envelope } = verdict;
  const ordering = configs[findConfigRow(configs, block)]!;
  // A cosignature names no config, so the receipt may leave out a later one that lets anyone write.
  const isWriterProven = block <= config.block || isSignedByWriter(crypto, config, envelope);
  const { faultModel } = config;
  return {
    ok: true,
    signatures: verdict.checkpoint.cosigners.length,
    quorum: faultModel.quorum,
    n: faultModel.n,
    faultModel,
    block,
    index,
    writers: isWriterProven ? ordering.settings.writers : 'anyone',
    timeMs,
    ordererKeys: ordering.consenters.map(({ identity }) => identity),
    ...restartsOf(config),
  };
}

function requirePresentKeys({ config: last, configs }: Anchor, config: VerifiedConfig): void {
  if (config.block >= last.block) return;
  const isRestarted = configs.some(({ isRestart, block }) => isRestart && block > config.block);
  if (isRestarted || hasFormerKey(config, last) || isForgeable(config, last))
    throw new Rejection(
      'unproven',
      `the receipt is older than the trust anchor of block ${last.block}, and its signatures may be those of former keys or of an abandoned chain. Get a new receipt`,
    );
}

/** An orderer writes too, when it signs data for a client. */
function isSignedByWriter(crypto: Crypto, config: VerifiedConfig, envelope: Uint8Array): boolean {
  const { payload = empty, signature = empty } = parseEnvelope(envelope) ?? {};
  const creator = creatorOf(payload) ?? empty;
  const pem = parseSerializedIdentity(creator)?.idBytes ?? empty;
  const isListed =
    config.writers.some((writer) => equalBytes(writer, creator)) ||
    config.consenters.some(({ identity }) => equalBytes(toUtf8(identity), pem));
  return isListed && crypto.publicKey(pem)?.verify(payload, signature) === true;
}
