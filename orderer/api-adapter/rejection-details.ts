/**
 * Explains to a client why its envelope is rejected: the rule, and what in the envelope violates it.
 * Admission returns a code only, because it validates thousands of envelopes at a time.
 */
import type { RejectionCode } from '../../api/formats/json-types.ts';
import { oncePerObject } from '../../base/per-object.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { hasHighS } from '../../ledger/crypto/strict-ecdsa.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import {
  computeEnvelopeId,
  parseEnvelope,
  parseHeaders,
  parseSerializedIdentity,
  splitList,
} from '../../ledger/envelope.ts';
import { equalBytes, fromUtf8, readVarint } from '../../ledger/protobuf.ts';
import { parsePublicKey, publicKeyId } from '../../ledger/public-key.ts';
import { toHex } from '../encoding/bytes.ts';

const rejectionMessages: Record<RejectionCode, string> = {
  'bad-envelope': 'The bytes are not a canonical common.Envelope',
  'wrong-type': 'Only envelopes of type MESSAGE and ENDORSER_TRANSACTION can be submitted',
  'no-such-channel': 'The envelope is for another channel',
  'too-large': 'The envelope is larger than the channel allows',
  'bad-signature': 'The signature is not valid for the key of the creator',
  'not-a-writer': 'The creator is not a writer of the channel',
  'identity-conflict': 'Another envelope has the same creator and nonce, and was submitted first',
  pruned:
    'An envelope with the same creator and nonce was ordered, and cannot be compared with this one, because its block is pruned',
  'pool-full': 'Too many transactions wait to be ordered',
  'catching-up': 'This orderer cannot tell yet whether the transaction is or will be ordered',
  'too-many-waiters': 'Too many clients wait for results; submit without waiting, or later',
  'shutting-down': 'This orderer is stopping; use another one',
  recovering:
    'This orderer has other certified blocks than the others, and accepts no transactions; use another one',
  'not-a-consenter': 'This orderer is not a consenter of the channel; use another one',
  'config-outdated': 'The update is based on an outdated config; create it again',
  'config-unauthorised': 'Too few administrators have signed the update',
  'config-invalid': 'The channel cannot run with this config',
  'restart-too-soon': 'This consenter was restarted seconds ago; try again later',
};

type RejectedItem = {
  readonly id: string | undefined;
  readonly code: RejectionCode;
  /** Details of this rejection, if admission knows any. */
  readonly why: string | undefined;
};

/** The number of envelopes of a list that are examined. The others get the general message. */
const examinedMax = 100;
/** Admission computes no ID for an envelope that is not for this channel. */
const noId = '0'.repeat(64);

/** Returns a function that completes the results of rejected envelopes. */
export function createRejectionDescriber(
  list: Uint8Array,
  config: ChannelConfig,
  sha256: Crypto['sha256'],
): (index: number, item: RejectedItem) => { readonly id: string | undefined; detail: string } {
  let envelopes: readonly Uint8Array[] | undefined;
  let examinedCount = 0;
  return (index, { id, code, why }) => {
    const message = rejectionMessages[code];
    const knownId = id === noId ? undefined : id;
    if (why !== undefined || ++examinedCount > examinedMax) {
      return { id: knownId, detail: `${message}${why === undefined ? '' : `: ${why}`}.` };
    }
    envelopes ??= splitList(list)!;
    const envelope = envelopes[index]!;
    const defect = findDefect(code, envelope, config);
    return {
      id: id === noId ? toHex(computeEnvelopeId(sha256, envelope)) : id,
      detail: `${message}${defect === undefined ? '' : `: ${defect}`}.`,
    };
  };
}

/** What in the envelope is the reason for the code; undefined if the code says all. */
function findDefect(
  code: RejectionCode,
  bytes: Uint8Array,
  { channel, settings, writers }: ChannelConfig,
): string | undefined {
  if (code === 'bad-envelope') return `${findEnvelopeDefect(bytes)} (${bytes.length} bytes in all)`;
  if (code === 'catching-up') return 'the block with its id is not readable here';
  if (code === 'too-large') {
    return `it has ${bytes.length} bytes, and the channel setting envelopeBytesMax is ${settings.envelopeBytesMax}`;
  }
  const envelope = parseEnvelope(bytes);
  const headers = envelope && parseHeaders(envelope.payload);
  if (envelope === undefined || headers === undefined) return undefined;
  if (code === 'no-such-channel') return `it names "${headers.channel}", not "${channel}"`;
  if (code === 'wrong-type') return `its type is ${headers.type}`;
  if (code === 'not-a-writer') return findWriterDefect(headers.creator, writers);
  return code === 'bad-signature'
    ? findSignatureDefect(headers.creator, envelope.signature)
    : undefined;
}

/** The first place where the bytes differ from `0a` length payload `12` length signature. */
function findEnvelopeDefect(bytes: Uint8Array): string {
  const cursor = { at: 0 };
  for (const [tag, name] of [[0x0a, 'payload'] as const, [0x12, 'signature'] as const]) {
    const { at } = cursor;
    if (at === bytes.length) return `the ${name} is missing`;
    if (bytes[at] !== tag) return `byte ${at} is ${hexByte(bytes[at])}, not ${hexByte(tag)}`;
    cursor.at++;
    const length = readVarint(bytes, cursor);
    if (length < 0) return `the length of the ${name}, at byte ${at + 1}, is not a minimal varint`;
    if (length === 0) return `the ${name} is empty`;
    const remaining = bytes.length - cursor.at;
    if (length > remaining) {
      return `the ${name} should have ${length} bytes, and ${remaining} follow`;
    }
    cursor.at += length;
  }
  const excess = bytes.length - cursor.at;
  return excess > 0
    ? `${excess} bytes follow the signature`
    : 'the payload is not a canonical common.Payload with both headers';
}

const hexByte = (byte = 0): string => `0x${byte.toString(16).padStart(2, '0')}`;

function findSignatureDefect(creator: Uint8Array, signature: Uint8Array): string | undefined {
  const identity = parseSerializedIdentity(creator);
  const key = identity && parsePublicKey(identity.idBytes);
  if (key === undefined) return 'the creator has no Ed25519 or P-256 key in PEM';
  if (key.algorithm === 'ed25519') {
    return signature.length === 64
      ? undefined
      : `it has ${signature.length} bytes, and an Ed25519 signature has 64`;
  }
  return hasHighS(signature)
    ? 'its S is above half of the group order; send the order minus S, as Fabric does'
    : undefined;
}

type Writer = { readonly mspId: string; readonly idBytes: Uint8Array };

/** Longer creators are not examined. A certificate has about 1 KB. */
const creatorBytesMax = 8_192;
const quotedCharactersMax = 64;

/**
 * Explains why a creator is not a writer. Orderers compare it with the channel config byte by byte, so a listed key is
 * rejected if its PEM is written differently, or if it has another MSP ID. `creator` and `writers` are
 * msp.SerializedIdentity. Undefined if there is nothing to add.
 */
function findWriterDefect(creator: Uint8Array, writers: readonly Uint8Array[]): string | undefined {
  if (writers.length === 0 || creator.length > creatorBytesMax) return undefined;
  const own = parseSerializedIdentity(creator);
  if (own === undefined)
    return 'it must be an msp.SerializedIdentity with the MSP ID in field 1, the PEM in field 2, and nothing else';
  const pem = fromUtf8(own.idBytes);
  const keyId = publicKeyId(pem);
  if (keyId === undefined) {
    return pem.includes('PRIVATE KEY')
      ? 'it contains a private key, and must contain the public key'
      : 'its id_bytes must be an Ed25519 or uncompressed P-256 public key in PEM (-----BEGIN PUBLIC KEY-----), and nothing else';
  }
  const candidates = indexWriters(writers).get(keyId) ?? [];
  const listed = candidates.find(({ mspId }) => mspId === own.mspId) ?? candidates[0];
  if (listed === undefined)
    return 'its key is not listed; an administrator adds it with `verbatim network writers add`, or the members of a consortium with `verbatim consortium propose writers add`';
  const defects = [
    own.mspId !== listed.mspId &&
      `its MSP ID is ${quote(own.mspId)} and must be ${quote(listed.mspId)}`,
    !equalBytes(own.idBytes, listed.idBytes) && describePem(own.idBytes, fromUtf8(listed.idBytes)),
  ].filter((defect) => defect !== false);
  return defects.length === 0 ? undefined : `its key is listed, but ${defects.join(', and ')}`;
}

/** The writers of a config, by the ID of their keys. A config may list thousands. */
const indexWriters = oncePerObject((writers: readonly Uint8Array[]) => {
  const index = new Map<string | undefined, Writer[]>();
  for (const writer of writers.flatMap((bytes) => parseSerializedIdentity(bytes) ?? [])) {
    const keyId = publicKeyId(writer.idBytes);
    index.set(keyId, index.get(keyId) ?? []);
    index.get(keyId)?.push(writer);
  }
  return index;
});

/** The properties in which two PEMs of one key can differ, each as it completes "its PEM has …". */
const pemProperties: readonly ((pem: string) => string)[] = [
  (pem) => (pem.includes('BEGIN CERTIFICATE') ? 'a certificate' : 'a bare public key'),
  (pem) => (pem.includes('\r') ? 'CRLF line ends' : 'LF line ends'),
  (pem) => (pem.startsWith('-') ? 'nothing before BEGIN' : 'white space before BEGIN'),
  (pem) => {
    const ending = pem.slice(pem.trimEnd().length).replace('\r', '');
    return ending === ''
      ? 'no final newline'
      : ending === '\n'
        ? 'one final newline'
        : 'white space after END';
  },
  (pem) => {
    const [, first] = pem.trim().split(/\r?\n/);
    return first === undefined
      ? 'no line breaks'
      : `${first.length} characters in its first line of base64`;
  },
];

function describePem(bytes: Uint8Array, listed: string): string {
  const pem = fromUtf8(bytes);
  const differences = pemProperties
    .filter((property) => property(pem) !== property(listed))
    .map((property) => `${property(pem)} instead of ${property(listed)}`);
  if (bytes[0] === 0xef) differences.unshift('a byte order mark');
  const found =
    differences.length === 0 ? 'is written differently' : `has ${differences.join(', ')}`;
  // The client has shown the key. A certificate would tell it more about the channel.
  const form = listed.includes('BEGIN CERTIFICATE')
    ? 'as the channel config has it'
    : JSON.stringify(listed);
  return `its PEM ${found}; it must be exactly ${form}`;
}

const quote = (text: string): string => JSON.stringify(text.slice(0, quotedCharactersMax));
