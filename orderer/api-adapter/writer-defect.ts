/**
 * Explains why a creator is not a writer. Orderers compare it with the channel config byte by byte, so
 * a listed key is rejected if its PEM is written differently, or if it has another MSP ID.
 */

import { parseSerializedIdentity } from '../../ledger/envelope.ts';
import { equalBytes, fromUtf8 } from '../../ledger/protobuf.ts';
import { publicKeyId } from '../../ledger/public-key.ts';

type Writer = { readonly mspId: string; readonly idBytes: Uint8Array };

/** Longer creators are not examined. A certificate has about 1 KB. */
const creatorBytesMax = 8_192;
const quotedCharactersMax = 64;

/** The writers of each config, by the ID of their keys. A config may list thousands. */
const writersByKey = new WeakMap<
  readonly Uint8Array[],
  ReadonlyMap<string | undefined, Writer[]>
>();

/** `creator` and `writers` are msp.SerializedIdentity. Undefined if there is nothing to add. */
export function findWriterDefect(
  creator: Uint8Array,
  writers: readonly Uint8Array[],
): string | undefined {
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
    return 'its key is not listed; an administrator adds it with `verbatim network writers add`, or the members of a consortium with `verbatim propose writers add`';
  const defects = [
    own.mspId !== listed.mspId &&
      `its MSP ID is ${quote(own.mspId)} and must be ${quote(listed.mspId)}`,
    !equalBytes(own.idBytes, listed.idBytes) && describePem(own.idBytes, fromUtf8(listed.idBytes)),
  ].filter((defect) => defect !== false);
  return defects.length === 0 ? undefined : `its key is listed, but ${defects.join(', and ')}`;
}

function indexWriters(writers: readonly Uint8Array[]): ReadonlyMap<string | undefined, Writer[]> {
  const known = writersByKey.get(writers);
  if (known !== undefined) return known;
  const index = new Map<string | undefined, Writer[]>();
  for (const writer of writers.flatMap((bytes) => parseSerializedIdentity(bytes) ?? [])) {
    const keyId = publicKeyId(writer.idBytes);
    index.set(keyId, index.get(keyId) ?? []);
    index.get(keyId)?.push(writer);
  }
  writersByKey.set(writers, index);
  return index;
}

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
