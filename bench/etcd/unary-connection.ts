/**
 * A gRPC client for one prepared call after another, without TLS. `node:http2` takes as much CPU for
 * a call as etcd itself, on the same cores.
 */

import type { Socket } from 'node:net';
import {
  encodeFrameHeader,
  encodeNumber,
  type Fault,
  type Frame,
  FrameReader,
  frameFlags,
  frameTypes,
} from '../../fabric/grpc/http2/frames.ts';
import { HeaderReader } from '../../fabric/grpc/http2/header-reader.ts';
import { encodeSettings } from '../../fabric/grpc/http2/settings.ts';
import { openSocket } from '../harness/load.ts';
import type { Connection } from '../harness/request-sender.ts';

/** `disconnected`: the connection ended before the call did. */
export type UnaryResult = { readonly status: number | 'disconnected'; readonly why: string };

/** Enough for 50 million short responses, so that the connection never has to renew it. */
const windowBytes = 2 ** 31 - 1 - 65_535;

const connectionStart = Buffer.concat([
  Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
  encodeSettings([]),
  encodeNumber(frameTypes.windowUpdate, 0, windowBytes),
]);

export class UnaryConnection implements Connection<UnaryResult> {
  readonly #socket: Socket;
  readonly #frameOffsets: readonly number[];
  readonly #frames = new FrameReader();
  readonly #headers = new HeaderReader();
  /** Sent together with the next request: etcd pings after almost every one. */
  #acknowledgements: Buffer[] = [];
  /** Clients use odd numbers. */
  #stream = -1;
  #onResult: ((result: UnaryResult) => void) | undefined;

  /** `frameOffsets`: where the frames of each request begin. */
  constructor(port: number, frameOffsets: readonly number[]) {
    this.#frameOffsets = frameOffsets;
    this.#frames.isOpen = true; // a server sends no preface
    const onClose = () => this.#disconnect('the connection ended');
    this.#socket = openSocket(port, (bytes) => this.#read(Buffer.from(bytes)), onClose);
    this.#socket.write(connectionStart);
  }

  get isOpen(): boolean {
    return this.#socket.writable;
  }

  send(request: Buffer, onResult: (result: UnaryResult) => void): void {
    this.#onResult = onResult;
    this.#stream += 2;
    for (const offset of this.#frameOffsets) request.writeUInt32BE(this.#stream, offset + 5);
    const isAlone = this.#acknowledgements.length === 0;
    this.#socket.write(isAlone ? request : Buffer.concat([...this.#acknowledgements, request]));
    this.#acknowledgements = [];
  }

  close(): void {
    this.#socket.destroy();
  }

  #read(bytes: Buffer): void {
    const fault = this.#frames.read(bytes, (frame) => this.#readFrame(frame));
    if (fault !== undefined) this.#disconnect(fault.why);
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
        this.#disconnect('the server ended the call');
        return undefined;
      default:
        return undefined; // the message itself is not needed
    }
  }

  #acknowledge(type: number, content: Buffer): void {
    const header = encodeFrameHeader(type, frameFlags.acknowledged, 0, content.length);
    this.#acknowledgements.push(header, content);
  }

  /** The last headers of a response have its status. */
  #readHeaders(frame: Frame): Fault | undefined {
    const result = this.#headers.read(frame);
    if (result === undefined || 'why' in result) return result;
    const { headers, isLast } = result;
    if (!isLast || typeof headers === 'string') return undefined;
    const status = Number(headers.get('grpc-status') ?? Number.NaN);
    this.#finish({ status, why: headers.get('grpc-message') ?? '' });
    return undefined;
  }

  #disconnect(why: string): void {
    this.close();
    this.#finish({ status: 'disconnected', why });
  }

  #finish(result: UnaryResult): void {
    const onResult = this.#onResult;
    this.#onResult = undefined;
    onResult?.(result);
  }
}
