/** Envelopes and blocks, as `docs/other-languages.md` specifies them. */
import { createHash, createPublicKey, type KeyObject, randomBytes, sign } from 'node:crypto';
import type { Block, Transaction } from './history.ts';

const sha256 = (...parts: readonly Uint8Array[]): string =>
  createHash('sha256').update(Buffer.concat(parts)).digest('hex');

function varint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push(128 + (rest % 128));
  return Buffer.from([...bytes, rest]);
}

/** The bytes, preceded by their length. A list of envelopes or blocks is a row of these. */
export const withLength = (bytes: Buffer): Buffer => Buffer.concat([varint(bytes.length), bytes]);

const field = (number: number, ...parts: readonly (Buffer | string)[]): Buffer =>
  Buffer.concat([
    varint(8 * number + 2),
    withLength(Buffer.concat(parts.map((part) => Buffer.from(part)))),
  ]);

class Reader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#bytes.length;
  }

  varint(): number {
    for (let value = 0, factor = 1; ; factor *= 128) {
      const byte = this.#bytes.readUInt8(this.#at++);
      value += (byte % 128) * factor;
      if (byte < 128) return value;
    }
  }

  bytes(): Buffer {
    const length = this.varint();
    this.#at += length;
    if (this.#at > this.#bytes.length) throw new Error('a field is longer than its message');
    return this.#bytes.subarray(this.#at - length, this.#at);
  }
}

export function splitList(list: Buffer): Buffer[] {
  const items: Buffer[] = [];
  for (const reader = new Reader(list); !reader.isAtEnd;) items.push(reader.bytes());
  return items;
}

/** The values of all fields with this number. */
function valuesOf(message: Buffer, number: number): (Buffer | number)[] {
  const values: (Buffer | number)[] = [];
  for (const reader = new Reader(message); !reader.isAtEnd;) {
    const tag = reader.varint();
    const value = tag % 8 === 0 ? reader.varint() : reader.bytes();
    if (Math.floor(tag / 8) === number) values.push(value);
  }
  return values;
}

/** Follows field numbers into nested messages. An absent field is empty. */
const bytesAt = (message: Buffer, ...path: readonly number[]): Buffer =>
  path.reduce(
    (outer, number) => (valuesOf(outer, number)[0] as Buffer) ?? Buffer.alloc(0),
    message,
  );

const numberAt = (message: Buffer, number: number): number =>
  (valuesOf(message, number)[0] as number) ?? 0;

export type Envelope = Transaction & { readonly nonce: Buffer; readonly bytes: Buffer };

/** The label is the data. The key is an Ed25519 key. */
export function signEnvelope(
  key: KeyObject,
  channel: string,
  label: string,
  nonce: Buffer = randomBytes(24),
): Envelope {
  const pem = createPublicKey(key).export({ type: 'spki', format: 'pem' });
  const creator = Buffer.concat([field(1, 'ClientMSP'), field(2, pem)]);
  const headers = [field(1, field(4, channel)), field(2, field(1, creator), field(2, nonce))];
  const payload = Buffer.concat([field(1, ...headers), field(2, label)]);
  const bytes = Buffer.concat([field(1, payload), field(2, sign(null, payload, key))]);
  return { id: sha256(nonce, creator), label, nonce, bytes };
}

/** A config has no label. */
function readTransaction(envelope: Buffer): Transaction {
  const isConfig = numberAt(bytesAt(envelope, 1, 1, 1), 1) === 1;
  const [creator, nonce] = [bytesAt(envelope, 1, 1, 2, 1), bytesAt(envelope, 1, 1, 2, 2)];
  const id = creator.length > 0 && nonce.length > 0 ? sha256(nonce, creator) : sha256(envelope);
  return { id, label: isConfig ? '' : bytesAt(envelope, 1, 2).toString() };
}

function derOfHeader(number: number, previousHash: string, dataHash: string): Buffer {
  const der = (tag: number, content: Buffer): Buffer =>
    Buffer.concat([Buffer.of(tag, content.length), content]);
  const digits = number.toString(16);
  const even = digits.length % 2 === 0 ? digits : `0${digits}`;
  const integer = /^[89a-f]/.test(even) ? `00${even}` : even;
  const hex = (tag: number, text: string): Buffer => der(tag, Buffer.from(text, 'hex'));
  return der(0x30, Buffer.concat([hex(2, integer), hex(4, previousHash), hex(4, dataHash)]));
}

/** Both hashes are computed here, whatever an orderer says about them. */
export function makeBlock(
  { number, previousHash, dataHash }: Pick<Block, 'number' | 'previousHash' | 'dataHash'>,
  envelopes: readonly Buffer[],
): Block {
  return {
    number,
    previousHash,
    dataHash,
    hash: sha256(derOfHeader(number, previousHash, dataHash)),
    hashOfEnvelopes: sha256(...envelopes),
    transactions: envelopes.map(readTransaction),
  };
}

export function readStoredBlock(bytes: Buffer): Block {
  const header = {
    number: numberAt(bytesAt(bytes, 1), 1),
    previousHash: bytesAt(bytes, 1, 2).toString('hex'),
    dataHash: bytesAt(bytes, 1, 3).toString('hex'),
  };
  return makeBlock(header, valuesOf(bytesAt(bytes, 2), 1) as Buffer[]);
}

/** From the JSON of a block with `transactions=full`. */
export function readJsonBlock(text: string): Block {
  const { number, previousHash, dataHash, transactions } = JSON.parse(text);
  const envelopes = transactions.map(({ envelope }: { envelope: string }) =>
    Buffer.from(envelope, 'base64'),
  );
  return makeBlock({ number: Number(number), previousHash, dataHash }, envelopes);
}
