/** Signs the transactions of a bench: endorser envelopes with a P-256 signature, as gateways send them. */
import { randomBytes } from 'node:crypto';
import { toHex } from '../../base/text.ts';
import { loadAdministrator } from '../../cli/fabric/change-consenters.ts';
import { signEnvelope } from '../../fabric/channels/own-envelope.ts';
import type { LocalIdentity } from '../../fabric/settings/local-msp.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { headerTypes, serializedIdentity } from '../../ledger/envelope.ts';
import { encodeMessage } from '../harness/grpc-connection.ts';
import { sum } from '../harness/usage.ts';

type EnvelopeOptions = {
  readonly channel: string;
  /** Size of one envelope in bytes. */
  readonly size: number;
  readonly mspId: string;
  /** The MSP folder of the client. */
  readonly folder: string;
};

const nonceBytes = 24;
/** Signatures have two bytes more or less. */
const spareBytes = 8;

/** The envelopes of a long run do not fit into one buffer. */
const chunkBytesMax = 1 << 26;

/** Presigned envelopes as gRPC messages, back to back, and where each ends. */
type Chunk = { readonly messages: Buffer; readonly ends: Float64Array };

export class Envelopes {
  readonly #channel: string;
  readonly #creator: Uint8Array;
  readonly #identity: LocalIdentity;
  readonly #data: Uint8Array;
  readonly #onSignedLate: (count: number) => void;
  /** A chunk is removed when all of it is taken. */
  readonly #chunks: Chunk[] = [];
  /** The place of the next envelope in the first chunk. */
  #index = 0;
  /** Number of transactions that were taken. */
  taken = 0;

  /** Throws an Error if `size` is less than the minimum size of an envelope. */
  constructor(
    { channel, size, mspId, folder }: EnvelopeOptions,
    onSignedLate: (count: number) => void = () => {},
  ) {
    this.#onSignedLate = onSignedLate;
    this.#channel = channel;
    this.#identity = loadAdministrator(mspId, folder);
    this.#creator = serializedIdentity(mspId, this.#identity.certificate);
    const sizeMin =
      this.sign(headerTypes.endorserTransaction, new Uint8Array(0)).length + spareBytes;
    if (size < sizeMin) throw new Error(`--size must be at least ${sizeMin} with --fabric`);
    this.#data = randomBytes(size - sizeMin + spareBytes / 2);
  }

  sign(type: number, data: Uint8Array): Uint8Array {
    const nonce = randomBytes(nonceBytes);
    const txId = toHex(nodeCrypto.sha256(nonce, this.#creator));
    return signEnvelope(this.#identity, { type, channel: this.#channel, txId, nonce, data });
  }

  /** Signs the next `count` transactions, unless they are signed. Later ones are signed when taken. */
  presign(count: number): void {
    const lengths = this.#chunks.map(({ ends }) => ends.length);
    for (let left = sum(lengths) - this.#index; left < count;) {
      const chunk = this.#createChunk(count - left);
      this.#chunks.push(chunk);
      left += chunk.ends.length;
    }
  }

  /** The next transactions, as consecutive gRPC messages. */
  take(count: number): Uint8Array {
    if (this.#chunks.length === 0) {
      this.taken += count;
      this.#onSignedLate(count);
      return Buffer.concat(Array.from({ length: count }, () => this.#createMessage()));
    }
    const [{ messages, ends }, index] = [this.#chunks[0]!, this.#index];
    const length = Math.min(count, ends.length - index);
    this.taken += length;
    this.#index += length;
    if (this.#index === ends.length) {
      this.#chunks.shift();
      this.#index = 0;
    }
    const part = messages.subarray(ends[index - 1] ?? 0, ends[index + length - 1]);
    return length === count ? part : Buffer.concat([part, this.take(count - length)]);
  }

  #createChunk(countMax: number): Chunk {
    const messageBytes = this.#createMessage().length + spareBytes;
    const ends = new Float64Array(Math.min(countMax, Math.floor(chunkBytesMax / messageBytes)));
    const messages = Buffer.alloc(ends.length * messageBytes);
    for (let index = 0, end = 0; index < ends.length; index++) {
      const message = this.#createMessage();
      messages.set(message, end);
      end += message.length;
      ends[index] = end;
    }
    return { messages, ends };
  }

  #createMessage(): Uint8Array {
    return encodeMessage(this.sign(headerTypes.endorserTransaction, this.#data));
  }
}
