/**
 * A second implementation of the `tcp` provider's protocol, with Node's cipher. Tests use it to
 * send invalid frames, and to check the native code. The layouts are those of
 * rdma-binding/native/providers/tcp/framed-socket.h.
 */

import { createCipheriv, createDecipheriv } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import type { RegionToken } from '../../rdma-binding/interface.ts';

export const frameKinds = {
  message: 0,
  grantWrite: 1,
  grantRead: 2,
  write: 3,
  marks: 4,
  read: 5,
  data: 6,
} as const;

export type Frame = {
  readonly kind: number;
  readonly key?: bigint;
  readonly offset?: bigint;
  readonly amount?: bigint;
  readonly body?: Uint8Array;
  /** A wrong length for the header. */
  readonly length?: number;
};

const headBytes = 32;
const sealBytes = 16;

export function keyOf(token: RegionToken): bigint {
  return Buffer.from(token).readBigUInt64LE();
}

export function encode(...parts: readonly Frame[]): Buffer {
  const bytes = parts.flatMap(({ kind, key, offset, amount, body = Buffer.alloc(0), length }) => {
    const head = Buffer.alloc(headBytes);
    head.writeUInt32LE(kind, 0);
    head.writeUInt32LE(length ?? body.length, 4);
    for (const [i, value] of [key, offset, amount].entries()) {
      head.writeBigUInt64LE(BigInt.asUintN(64, value ?? 0n), 8 + i * 8);
    }
    return [head, body];
  });
  return Buffer.concat(bytes);
}

/** Puts the length in front of a record. */
export function lengthPrefixed(record: Uint8Array, length = record.length): Buffer {
  const head = Buffer.alloc(4);
  head.writeUInt32LE(length);
  return Buffer.concat([head, record]);
}

/** Encrypts the `count`-th record under this key. */
export function sealRecord(key: Uint8Array, count: number, record: Uint8Array): Buffer {
  const cipher = createCipheriv('aes-128-gcm', key.subarray(0, 16), nonce(key, count));
  const sealed = Buffer.concat([cipher.update(record), cipher.final()]);
  return lengthPrefixed(Buffer.concat([sealed, cipher.getAuthTag()]));
}

function nonce(key: Uint8Array, count: number): Buffer {
  const bytes = Buffer.from(key.subarray(16, 28));
  bytes.writeBigUInt64LE(bytes.readBigUInt64LE(4) ^ BigInt(count), 4);
  return bytes;
}

export class RawPeer {
  readonly socket: Socket;
  /** All received frames. */
  readonly received: Required<Omit<Frame, 'length'>>[] = [];
  #sending: Uint8Array | undefined;
  #receiving: Uint8Array | undefined;
  #sealedCount = 0;
  #openedCount = 0;
  #buffered = Buffer.alloc(0);
  #onFrame = (): void => {};

  constructor(address: string) {
    const at = address.lastIndexOf(':');
    this.socket = connect({ host: address.slice(0, at), port: Number(address.slice(at + 1)) });
    this.socket.setNoDelay();
    this.socket.on('error', () => {}); // the device closes the connection after a violation
    this.socket.on('data', (bytes: Buffer) => {
      this.#buffered = Buffer.concat([this.#buffered, bytes]);
      this.#receive();
    });
  }

  protect(sending: Uint8Array, receiving: Uint8Array): void {
    this.#sending = Buffer.from(sending);
    this.#receiving = Buffer.from(receiving);
    this.#receive();
  }

  /** Encrypts the next record, if the connection is protected. */
  seal(record: Uint8Array): Buffer {
    return this.#sending
      ? sealRecord(this.#sending, this.#sealedCount++, record)
      : lengthPrefixed(record);
  }

  send(...parts: readonly Frame[]): void {
    this.socket.write(this.seal(encode(...parts)));
  }

  /** Resolves with all frames of a kind once `count` were received. */
  async next(kind: number, count = 1): Promise<Required<Omit<Frame, 'length'>>[]> {
    for (;;) {
      const found = this.received.filter((frame) => frame.kind === kind);
      if (found.length >= count) return found;
      await new Promise<void>((resolve) => {
        this.#onFrame = resolve;
      });
    }
  }

  #receive(): void {
    while (this.#buffered.length >= 4) {
      const length = this.#buffered.readUInt32LE();
      if (this.#buffered.length < 4 + length) break;
      const record = this.#open(this.#buffered.subarray(4, 4 + length));
      this.#buffered = this.#buffered.subarray(4 + length);
      for (let at = 0; at < record.length;) {
        const body = record.subarray(at + headBytes, at + headBytes + record.readUInt32LE(at + 4));
        const [key, offset, amount] = [8, 16, 24].map((i) => record.readBigUInt64LE(at + i));
        this.received.push({
          kind: record.readUInt32LE(at),
          key: key!,
          offset: offset!,
          amount: amount!,
          body,
        });
        at += headBytes + body.length;
      }
    }
    this.#onFrame();
  }

  #open(sealed: Buffer): Buffer {
    const key = this.#receiving;
    if (key === undefined) return Buffer.from(sealed);
    const cipher = createDecipheriv(
      'aes-128-gcm',
      key.subarray(0, 16),
      nonce(key, this.#openedCount++),
    );
    cipher.setAuthTag(sealed.subarray(-sealBytes));
    return Buffer.concat([cipher.update(sealed.subarray(0, -sealBytes)), cipher.final()]);
  }
}
