/**
 * Generates the lists that the load generator submits. Envelopes differ only in creator, nonce and
 * signature, which are patched into prebuilt bytes, so that the load costs little compared with
 * what it measures.
 */
import { randomBytes } from 'node:crypto';
import { toHex } from '../../base/text.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import {
  computeEnvelopeId,
  encodeEnvelope,
  encodeList,
  encodePayload,
  headerTypes,
  splitList,
} from '../../ledger/envelope.ts';

const nonceBytes = 24;
/** A nonce ends with the number of its envelope. The rest is random, and the same in one generator. */
const numberBytes = 6;
const signatureBytes = 64;

type EnvelopeOptions = {
  readonly channel: string;
  /** msp.SerializedIdentity of the sender. */
  readonly creator: Uint8Array;
  /** Size of one whole envelope in bytes. */
  readonly size: number;
  /** Signs with Ed25519. If absent, envelopes have random bytes as signature. */
  readonly signer?: Signer | undefined;
  /** They take turns with the sender. Their creators have the same length. */
  readonly others?: readonly Pick<EnvelopeOptions, 'creator' | 'signer'>[];
};

/** The transaction IDs of a list, in hex. */
export const transactionIdsOf = (list: Uint8Array): string[] =>
  (splitList(list) ?? []).map((envelope) => toHex(computeEnvelopeId(nodeCrypto.sha256, envelope)));

export class EnvelopeGenerator {
  readonly #options: EnvelopeOptions;
  /** A list with one envelope, and the offsets of its parts. */
  readonly #template: Buffer;
  readonly #payloadStart: number;
  readonly #payloadEnd: number;
  readonly #creatorStart: number;
  readonly #numberStart: number;
  readonly #signatureStart: number;
  /** Signatures that were made in advance, for the numbers from `#firstPresigned`. */
  #presigned = Buffer.alloc(0);
  #firstPresigned = 0;
  #nextNumber = 0;
  #signedLate = 0;

  /** Throws an Error if `size` is less than the minimum size of an envelope. */
  constructor(options: EnvelopeOptions) {
    this.#options = options;
    const nonce = randomBytes(nonceBytes);
    const signature = randomBytes(signatureBytes);
    const { payload, envelope } = createEnvelopeOfSize(options, nonce, signature);
    this.#template = Buffer.from(encodeList([envelope]));
    this.#payloadStart = this.#template.indexOf(payload);
    this.#payloadEnd = this.#payloadStart + payload.length;
    this.#creatorStart = this.#template.indexOf(options.creator);
    this.#numberStart = this.#template.indexOf(nonce) + nonceBytes - numberBytes;
    this.#signatureStart = this.#template.length - signatureBytes;
  }

  /** Allocates a list. `renewList` must be called before each use. */
  createList(length = 1): Buffer {
    return Buffer.concat(Array.from({ length }, () => this.#template));
  }

  /** Gives all envelopes of a list new nonces and signatures, and returns it. */
  renewList(list: Buffer): Buffer {
    for (let offset = 0; offset < list.length; offset += this.#template.length) {
      const signer = this.#patch(list, offset, this.#nextNumber);
      if (this.#options.signer) this.#signEnvelope(list, offset, signer!);
      this.#nextNumber++;
    }
    return list;
  }

  /** Makes the envelope at this offset the one with this number. Returns the signer of its creator. */
  #patch(list: Buffer, offset: number, number: number): Signer | undefined {
    const { others, signer } = this.#options;
    list.writeUIntBE(number, offset + this.#numberStart, numberBytes);
    if (!others?.length) return signer;
    const writer = others[number % (others.length + 1)] ?? this.#options;
    list.set(writer.creator, offset + this.#creatorStart);
    return writer.signer;
  }

  /** Signs the next `count` envelopes, unless they are signed. Later ones are signed when due. */
  presign(count: number): void {
    const unused = this.#presigned.subarray(
      (this.#nextNumber - this.#firstPresigned) * signatureBytes,
    );
    if (!this.#options.signer || unused.length >= count * signatureBytes) return;
    const signatures = Buffer.concat([unused], count * signatureBytes);
    const envelope = Buffer.from(this.#template);
    for (let index = unused.length / signatureBytes; index < count; index++) {
      const signer = this.#patch(envelope, 0, this.#nextNumber + index)!;
      const payload = envelope.subarray(this.#payloadStart, this.#payloadEnd);
      signatures.set(signer.sign(payload), index * signatureBytes);
    }
    this.#presigned = signatures;
    this.#firstPresigned = this.#nextNumber;
  }

  /** The envelopes since the last call for which `presign` has made too few signatures. */
  takeSignedLate(): number {
    const count = this.#signedLate;
    this.#signedLate = 0;
    return count;
  }

  #signEnvelope(list: Buffer, offset: number, signer: Signer): void {
    const start = (this.#nextNumber - this.#firstPresigned) * signatureBytes;
    if (this.#presigned.length > 0 && start >= this.#presigned.length) this.#signedLate++;
    const signature =
      start < this.#presigned.length
        ? this.#presigned.subarray(start, start + signatureBytes)
        : signer.sign(list.subarray(offset + this.#payloadStart, offset + this.#payloadEnd));
    list.set(signature, offset + this.#signatureStart);
  }
}

/** An envelope of the wanted size, or one byte smaller where length prefixes leave a gap. */
function createEnvelopeOfSize(options: EnvelopeOptions, nonce: Uint8Array, signature: Uint8Array) {
  const { channel, creator, size } = options;
  const timestampMs = Date.now();
  const type = headerTypes.message;
  const encodeWithData = (bytes: number) => {
    const data = Buffer.alloc(bytes, 'verbatim ');
    const payload = encodePayload({ type, channel, timestampMs, creator, nonce, data });
    return { payload, envelope: encodeEnvelope(payload, signature) };
  };
  const sizeMin = encodeWithData(0).envelope.length;
  if (sizeMin > size) throw new Error(`the size must be at least ${sizeMin} bytes, not ${size}`);
  let dataBytes = size - sizeMin;
  let encoded = encodeWithData(dataBytes);
  while (encoded.envelope.length > size) {
    dataBytes -= encoded.envelope.length - size;
    encoded = encodeWithData(dataBytes);
  }
  return encoded;
}
