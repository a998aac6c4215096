/** Signs the transactions of a bench: endorser envelopes with a P-256 signature, as gateways send them. */
import { randomBytes } from 'node:crypto';
import { loadAdministrator } from '../../cli/fabric/change-consenters.ts';
import { signEnvelope } from '../../fabric/channels/own-envelope.ts';
import type { LocalIdentity } from '../../fabric/settings/local-msp.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { headerTypes, serializedIdentity } from '../../ledger/envelope.ts';
import { toHex } from '../../ledger/text.ts';
import { encodeMessage } from './grpc-connection.ts';

export type EnvelopeOptions = {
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

export class Envelopes {
  readonly #channel: string;
  readonly #creator: Uint8Array;
  readonly #identity: LocalIdentity;
  readonly #data: Uint8Array;
  /** Presigned envelopes as gRPC messages, back to back, and where each ends. */
  #messages = Buffer.alloc(0);
  #ends = new Float64Array(0);
  /** Number of transactions that were taken for this chain. */
  taken = 0;

  /** Throws an Error if `size` is less than the minimum size of an envelope. */
  constructor({ channel, size, mspId, folder }: EnvelopeOptions) {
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

  /** Signs this many transactions in advance. Later ones are signed when they are taken. */
  presign(count: number): void {
    const ends = new Float64Array(count);
    let messages = Buffer.alloc(0);
    let end = 0;
    for (let index = 0; index < count; index++) {
      const message = this.#createMessage();
      if (index === 0) messages = Buffer.alloc(count * (message.length + spareBytes));
      messages.set(message, end);
      end += message.length;
      ends[index] = end;
    }
    this.#messages = messages;
    this.#ends = ends;
  }

  /** Begins again with the first one. For another chain. */
  restart(): void {
    this.taken = 0;
  }

  /** The next transactions, as consecutive gRPC messages. */
  take(count: number): Uint8Array {
    const first = this.taken;
    this.taken += count;
    if (this.taken > this.#ends.length)
      return Buffer.concat(Array.from({ length: count }, () => this.#createMessage()));
    return this.#messages.subarray(this.#ends[first - 1] ?? 0, this.#ends[this.taken - 1]);
  }

  #createMessage(): Uint8Array {
    return encodeMessage(this.sign(headerTypes.endorserTransaction, this.#data));
  }
}
