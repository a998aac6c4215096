/**
 * A second parser for Fabric's common.Block, for the checkers of tests. It shares no code with
 * `ledger/`, so that an error in one of them is found.
 */
import { hash as digest } from 'node:crypto';

export type ReadBlock = {
  readonly number: number;
  readonly previousHash: string;
  readonly headerHash: string;
  /** SHA-256 over the block without its signatures, which may differ between orderers. */
  readonly content: string;
  readonly envelopes: readonly Buffer[];
  /** The signed metadata value, and the signed encoding of the header. */
  readonly value: Buffer;
  readonly der: Buffer;
  readonly sequence: number;
  /** Number of the newest config block, which can be this one. */
  readonly lastConfig: number;
  readonly signatures: readonly { readonly identifier: Buffer; readonly signature: Buffer }[];
};

export const hash = (...parts: readonly Uint8Array[]): string =>
  digest('sha256', parts.length === 1 ? (parts[0] as Uint8Array) : Buffer.concat(parts), 'hex');

/** The fields of a protobuf message by field number: varints, and byte strings. */
function fields(bytes: Buffer): { numbers: Map<number, number>; parts: Map<number, Buffer[]> } {
  const numbers = new Map<number, number>();
  const parts = new Map<number, Buffer[]>();
  let at = 0;
  const varint = (): number => {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = bytes[at++];
      if (byte === undefined) throw new Error('truncated varint');
      value += (byte % 128) * scale;
      if (byte < 128) return value;
    }
  };
  while (at < bytes.length) {
    const tag = varint();
    const field = Math.floor(tag / 8);
    const length = varint();
    if (tag % 8 === 0) numbers.set(field, length);
    else {
      if (tag % 8 !== 2 || at + length > bytes.length) throw new Error('truncated message');
      parts.set(field, [...(parts.get(field) ?? []), bytes.subarray(at, at + length)]);
      at += length;
    }
  }
  return { numbers, parts };
}

const none = Buffer.alloc(0);
const part = (message: Buffer, field: number): Buffer =>
  fields(message).parts.get(field)?.[0] ?? none;

/** SEQUENCE { INTEGER number, OCTET STRING previous, OCTET STRING data } in DER. */
function headerDer(number: number, previousHash: Buffer, dataHash: Buffer): Buffer {
  let digits = number.toString(16);
  if (digits.length % 2 === 1) digits = `0${digits}`;
  if (Number.parseInt(digits.slice(0, 2), 16) > 127) digits = `00${digits}`;
  const integer = Buffer.from(digits, 'hex');
  const element = (tag: number, content: Buffer): Buffer =>
    Buffer.concat([Buffer.from([tag, content.length]), content]);
  return element(
    0x30,
    Buffer.concat([element(2, integer), element(4, previousHash), element(4, dataHash)]),
  );
}

/** Throws if the block is malformed or its data hash is wrong. */
export function readBlock(bytes: Buffer): ReadBlock {
  const block = fields(bytes).parts;
  const header = fields(block.get(1)?.[0] ?? none);
  const data = block.get(2)?.[0] ?? none;
  const envelopes = fields(data).parts.get(1) ?? [];
  const number = header.numbers.get(1) ?? 0;
  const previousHash = header.parts.get(2)?.[0] ?? none;
  const dataHash = header.parts.get(3)?.[0] ?? none;
  if (hash(...envelopes) !== dataHash.toString('hex')) throw new Error('wrong data hash');
  const metadata = part(block.get(3)?.[0] ?? none, 1);
  const value = part(metadata, 1);
  const der = headerDer(number, previousHash, dataHash);
  return {
    number,
    previousHash: previousHash.toString('hex'),
    headerHash: hash(der),
    content: hash(der, value, data),
    envelopes,
    value,
    der,
    sequence: fields(part(value, 2)).numbers.get(2) ?? 0,
    lastConfig: fields(part(value, 1)).numbers.get(1) ?? 0,
    signatures: (fields(metadata).parts.get(2) ?? []).map((signed) => ({
      identifier: part(signed, 3),
      signature: part(signed, 2),
    })),
  };
}

/** SHA-256 of the nonce and the creator in its signature header, or of the envelope if it lacks one. */
export function envelopeIdOf(envelope: Buffer): string {
  const signatureHeader = part(part(part(envelope, 1), 1), 2);
  const [creator, nonce] = [part(signatureHeader, 1), part(signatureHeader, 2)];
  return creator.length === 0 || nonce.length === 0 ? hash(envelope) : hash(nonce, creator);
}

/** The number in common.IdentifierHeader. */
export function signerOf(identifier: Buffer): number {
  return fields(identifier).numbers.get(1) ?? 0;
}
