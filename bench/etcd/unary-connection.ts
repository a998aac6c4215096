/**
 * A gRPC client for one prepared call after another, without TLS. `node:http2` takes as much CPU for
 * a call as etcd itself, on the same cores.
 */

import {
  encodeFrameHeader,
  encodeNumber,
  type Fault,
  type Frame,
  FrameReader,
  frameFlags,
  frameHeaderBytes,
  frameTypes,
  preface,
} from '../../fabric/grpc/http2/frames.ts';
import { HeaderReader } from '../../fabric/grpc/http2/header-reader.ts';
import { encodeSettings } from '../../fabric/grpc/http2/settings.ts';
import { defaultRetryDelayMs, type Outcome, type Session } from '../harness/request-sender.ts';

/** Enough for 50 million short responses, so that the connection never has to renew it. */
const windowBytes = 2 ** 31 - 1 - 65_535;

/** gRPC status of a server that has no leader at the moment. */
const unavailable = 14;

const connectionStart = Buffer.concat([
  preface,
  encodeSettings([]),
  encodeNumber(frameTypes.windowUpdate, 0, windowBytes),
]);

export class UnaryConnection implements Session {
  readonly #onOutcome: (outcome: Outcome) => void;
  readonly #close: () => void;
  readonly #frames = new FrameReader();
  readonly #headers = new HeaderReader();
  /** Sent together with the next request: etcd pings after almost every one. */
  readonly #unsent: Buffer[] = [connectionStart];
  /** Clients use odd numbers. */
  #stream = -1;

  constructor(onOutcome: (outcome: Outcome) => void, close: () => void) {
    this.#onOutcome = onOutcome;
    this.#close = close;
    this.#frames.isOpen = true; // a server sends no preface
  }

  encode(request: Buffer): Buffer {
    this.#stream += 2;
    // A frame begins with its length in three bytes, its type, its flags and its stream.
    for (let at = 0; at < request.length; at += frameHeaderBytes + request.readUIntBE(at, 3))
      request.writeUInt32BE(this.#stream, at + 5);
    return this.#unsent.length === 0
      ? request
      : Buffer.concat([...this.#unsent.splice(0), request]);
  }

  read(bytes: Buffer): void {
    const fault = this.#frames.read(Buffer.from(bytes), (frame) => this.#readFrame(frame));
    if (fault !== undefined) this.#close();
  }

  #readFrame(frame: Frame): Fault | undefined {
    const { type, flags, payload } = frame;
    switch (type) {
      case frameTypes.headers:
      case frameTypes.continuation:
        return this.#readHeaders(frame);
      case frameTypes.settings:
      case frameTypes.ping:
        // Pings are acknowledged with their content, settings without.
        if ((flags & frameFlags.acknowledged) === 0)
          this.#acknowledge(type, type === frameTypes.ping ? payload : Buffer.alloc(0));
        return undefined;
      case frameTypes.resetStream:
      case frameTypes.goAway:
        this.#close();
        return undefined;
      default:
        return undefined; // the message itself is not needed
    }
  }

  #acknowledge(type: number, content: Buffer): void {
    const header = encodeFrameHeader(type, frameFlags.acknowledged, 0, content.length);
    this.#unsent.push(header, content);
  }

  /** The last headers of a response have its status. */
  #readHeaders(frame: Frame): Fault | undefined {
    const result = this.#headers.read(frame);
    if (result === undefined || 'why' in result) return result;
    const { headers, isLast } = result;
    if (!isLast || typeof headers === 'string') return undefined;
    const status = Number(headers.get('grpc-status') ?? Number.NaN);
    this.#onOutcome(outcomeOf(status, headers.get('grpc-message') ?? ''));
    return undefined;
  }
}

function outcomeOf(status: number, why: string): Outcome {
  if (status === 0) return 'confirmed';
  if (status === unavailable) return defaultRetryDelayMs;
  return new Error(`etcd rejected a put: gRPC status ${status} ${why}`);
}
