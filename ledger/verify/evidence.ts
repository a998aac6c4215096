/**
 * Evidence of equivocation: two contradictory statements signed by the same orderer. Anyone can
 * verify it with public keys. Votes are authenticated by MACs, which convince only their receiver,
 * so they are never evidence.
 *
 * There can be no evidence against a correct orderer. Each statement names its chain (by the config
 * block in force, or by the parent of its block), so that statements about two chains do not
 * contradict each other. And a correct orderer stores what it signed; if it may have lost that, it
 * stops signing. Evidence counts only in the epoch of its statements (`evidence-scope.ts`).
 *
 * In the fault model `hybrid`, votes are reports that a trusted counter signs. A sound counter has one
 * head for each vote of an epoch, whatever its orderer asks of it. Two heads prove that the counter was
 * copied, rolled back or subverted.
 */

import { fromBase64, toBase64, toHex } from '../../base/text.ts';
import { headerDer } from '../block.ts';
import { metadataValue, signedBytes, signerHeader } from '../certificate.ts';
import { memberOf } from '../config/consortium.ts';
import type { Consenter } from '../config/membership.ts';
import type { Crypto, PublicKey } from '../crypto-interface.ts';
import { readSignerHeader } from '../epoch-nonce.ts';
import { empty, equalBytes, FieldReader, hasBytesAt, toUtf8 } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import { ed25519Pem } from '../public-key.ts';
import type { BlockNumber } from '../types.ts';
import { hasFormerKey, readAnchor } from './anchor.ts';
import { requireConfigs } from './block-rejection.ts';
import { areOfEpoch } from './evidence-scope.ts';
import { type Rejected, Rejection, toRejected } from './rejection.ts';
import { type Restarted, restartsOf } from './restarts.ts';

/** Signed bytes, and the signature of an orderer or its counter. */
export type SignedStatement = { readonly signed: Uint8Array; readonly signature: Uint8Array };

/**
 * Length of the subject of each kind of statement, in bytes: what the statement is about. The rest
 * of the statement is its content.
 */
const subjectBytes = {
  checkpoint: 8,
  'view-change': 8,
  'new-view': 4,
  batch: 16,
} as const;
/** Maximum length of the content, for the kinds that have one. */
const contentBytesMax: Partial<Record<keyof typeof subjectBytes, number>> = {
  checkpoint: 72,
  batch: 32,
};
/** Some signers are named by a whole certificate. */
const blockStatementBytesMax = 16_384;
export type StatementKind = keyof typeof subjectBytes | 'block' | 'report';

export type ParsedStatement = Readonly<NonNullable<ReturnType<typeof parseStatement>>>;

const hashBytes = 32;
/** First byte of the kinds in `subjectBytes`. Blocks, the most frequent kind, begin with another. */
const [prefixByte] = toUtf8('verbatim');
const prefixes = (Object.keys(subjectBytes) as (keyof typeof subjectBytes)[]).map((kind) => ({
  kind,
  prefix: toUtf8(`verbatim/${kind}/1`),
}));

/** Where subject and content of a statement are in its bytes. */
export type StatementLayout = {
  readonly kind: StatementKind;
  readonly subjectAt: number;
  readonly subjectEnd: number;
  /** The content ends with the statement. */
  readonly contentAt: number;
};

/**
 * A report is this label, replica (4 bytes), view (4), epoch digest (32), voted view (4), sequence (8)
 * and head (32): see `counter/report.ts`. The view is no part of subject or content, because a counter
 * keeps its vote when it leaves a view.
 */
const reportLabel = toUtf8('\x19verbatim/counter-report/1');
const reportLayout: StatementLayout = {
  kind: 'report',
  subjectAt: reportLabel.length + 8,
  subjectEnd: reportLabel.length + 52,
  contentAt: reportLabel.length + 52,
};

/**
 * The layout that the bytes have if they are a statement. Much faster than `parseStatement`, which
 * also checks that they are one.
 */
export function locateStatement(signed: Uint8Array): StatementLayout | undefined {
  const { length } = signed;
  if (hasBytesAt(signed, 0, reportLabel))
    return length === reportLayout.contentAt + hashBytes ? reportLayout : undefined;
  if (signed[0] !== prefixByte) {
    // The header is last, and ends with two hashes. Two bytes precede each.
    const subjectAt = length - 2 * hashBytes - 2;
    if (subjectAt < 0 || length > blockStatementBytesMax) return undefined;
    const subjectEnd = subjectAt + hashBytes;
    return { kind: 'block', subjectAt, subjectEnd, contentAt: length - hashBytes };
  }
  for (const { kind, prefix } of prefixes) {
    if (!hasBytesAt(signed, 0, prefix)) continue;
    const contentAt = prefix.length + hashBytes + subjectBytes[kind];
    if (length <= contentAt || length > contentAt + (contentBytesMax[kind] ?? length)) break;
    return { kind, subjectAt: prefix.length, subjectEnd: contentAt, contentAt };
  }
  return undefined;
}

/** Parses signed bytes; undefined if they are not a statement of an orderer or a counter. */
export function parseStatement(signed: Uint8Array) {
  const layout = locateStatement(signed);
  if (layout === undefined) return undefined;
  const { kind, subjectAt, subjectEnd, contentAt } = layout;
  const signerHeader = kind === 'block' ? readBlockSigner(signed) : undefined;
  if (kind === 'block' && signerHeader === undefined) return undefined;
  const text = (from: number, to?: number): string => toHex(signed.subarray(from, to));
  return {
    kind,
    /**
     * Header hash of the config block in force. For a block it is the previous hash, and for a report the
     * digest of the counter's epoch.
     */
    chain: text(subjectAt, subjectAt + hashBytes),
    /** Kind, chain and subject. A correct orderer never signs two contents for the same subject. */
    subject: `${kind} ${text(subjectAt, subjectEnd)}`,
    content: text(contentAt),
    /** Of a block: the header that names the signer, and by its nonce the epoch. */
    signerHeader,
  };
}

/**
 * The identifier header in a concatenation of metadata value, identifier header and block header. Undefined
 * unless these parts re-encode to the same bytes: otherwise a client could have an orderer sign an envelope
 * that reads like a block.
 */
function readBlockSigner(signed: Uint8Array): Uint8Array | undefined {
  const fields = new FieldReader(signed);
  const lastConfig = new FieldReader(
    fields.message(proto.OrdererBlockMetadata.lastConfig) ?? empty,
  ).uint(proto.LastConfig.index);
  const metadata = fields.bytes(proto.OrdererBlockMetadata.consenterMetadata);
  const signer = readSignerHeader(fields);
  const value = metadataValue(lastConfig, metadata);
  const identifier = signerHeader(signer, signer.nonce);
  const der = signed.subarray(value.length + identifier.length);
  const number = der.subarray(4, 4 + (der[3] ?? 0)).reduce((sum, byte) => 256 * sum + byte, 0);
  const previousHash = der.slice(-2 * hashBytes - 2, -hashBytes - 2);
  const dataHash = der.slice(-hashBytes);
  if (!Number.isSafeInteger(number) || previousHash.length < hashBytes) return undefined;
  const header = headerDer({ number, previousHash, dataHash });
  return equalBytes(signedBytes(value, identifier, header), signed) ? identifier : undefined;
}

/** The key that verifies the reports of a consenter's counter; undefined if it has none. */
export function counterKeyOf(crypto: Crypto, { counter }: Consenter): PublicKey | undefined {
  return counter && crypto.publicKey(ed25519Pem(counter.key));
}

/** Evidence as JSON. Bytes are in base64. */
export type Evidence = {
  readonly version: 1;
  /** ID of the consenter that signed both statements, or whose counter did. */
  readonly consenter: number;
  readonly kind: StatementKind;
  readonly statements: readonly { readonly signed: string; readonly signature: string }[];
  readonly members: {
    /** Number of the config block that was in force. */
    readonly configBlock: string;
    /** All config blocks after block 0, up to and including `configBlock`. */
    readonly blocks: readonly string[];
  };
};

/** Creates evidence without `members.blocks`, which the caller adds before publishing it. */
export function makeEvidence(
  consenter: number,
  kind: StatementKind,
  statements: readonly [SignedStatement, SignedStatement],
  configBlock: BlockNumber,
): Evidence {
  return {
    version: 1,
    consenter,
    kind,
    statements: statements.map(({ signed, signature }) => ({
      signed: toBase64(signed),
      signature: toBase64(signature),
    })),
    members: { configBlock: String(configBlock), blocks: [] },
  };
}

type EvidenceVerdict =
  | (Restarted & {
      readonly ok: true;
      readonly consenter: number;
      /** In a consortium, the member that had this orderer at that time. */
      readonly member?: string;
      readonly kind: StatementKind;
    })
  | Rejected;

/**
 * Verifies evidence against a trusted block 0 or anchor. `evidence` may be any JSON value: invalid input
 * returns a reason and never throws.
 */
export function verifyEvidence(
  crypto: Crypto,
  evidence: unknown,
  trusted: Uint8Array,
): EvidenceVerdict {
  try {
    const { consenter, statements, members } = evidence as Partial<Evidence>;
    const configBlocks = [...(members?.blocks ?? [])].map(decodeBytes);
    const anchor = readAnchor(crypto, trusted);
    const [root, config] = [anchor.config, requireConfigs(crypto, anchor, configBlocks)];
    const [first, second, ...others] = (statements ?? []).map(({ signed, signature }) => {
      const bytes = decodeBytes(signed);
      const statement = parseStatement(bytes);
      return statement && { ...statement, bytes, signature: decodeBytes(signature) };
    });
    if (!first || !second || others.length > 0) throw new Error('expected two valid statements');
    const isOfEpoch = areOfEpoch(crypto, config.bytes, [first, second]);
    // The keys of another epoch, or of another network, are not known here.
    const reject = (why: string) => new Rejection(isOfEpoch ? 'forged' : 'unproven', why);
    const signer = config.consenters.find(({ id }) => id === consenter);
    if (signer === undefined) throw reject(`consenter ${consenter} is not in the channel config`);
    for (const { kind, bytes, signature } of [first, second]) {
      const key = kind === 'report' ? counterKeyOf(crypto, signer) : signer.key;
      if (!key?.verify(bytes, signature)) throw reject('invalid signature');
    }
    if (first.subject !== second.subject || first.content === second.content)
      throw new Rejection('forged', 'the two statements do not contradict each other');
    if (!isOfEpoch) throw reject('the statements were signed under another config');
    const member = memberOf(config, signer.id)?.name;
    if (config.block < root.block && hasFormerKey({ consenters: [signer] }, root))
      throw new Rejection(
        'unproven',
        `a former key of ${member ?? `consenter ${signer.id}`} has signed both statements, and may have been in other hands by then. An earlier trust anchor accepts them`,
      );
    return {
      ok: true,
      consenter: signer.id,
      ...(member && { member }),
      kind: first.kind,
      ...restartsOf(config),
    };
  } catch (error) {
    const rejected = toRejected(error);
    // Such a reason concerns a config block of the evidence, and says nothing about its statements.
    const isOfConfig = rejected.reason === 'abandoned' || rejected.reason === 'other-members';
    return isOfConfig ? { ...rejected, reason: 'unproven' } : rejected;
  }
}

function decodeBytes(text: unknown): Uint8Array {
  const bytes = typeof text === 'string' ? fromBase64(text) : undefined;
  if (bytes === undefined) throw new Error('malformed evidence');
  return bytes;
}
