/**
 * Sends the frames of one connection: what accumulates in one turn of the event loop in one write,
 * and the messages of all calls in turns, as fast as the client reads.
 */
import type { Call, CallPort } from './call.ts';
import {
  encodeFrameHeader,
  encodeNumber,
  errorCodes,
  frameBytesMax,
  frameFlags,
  frameTypes,
  initialWindowBytes,
  windowBytesMax,
} from './frames.ts';
import { responseHeaders } from './grpc-status.ts';
import { emptyTableUpdate } from './headers.ts';
import { settingNumbers } from './settings.ts';

/** Bytes of messages and trailers in one write. */
const writeBytesMax = { anonymous: 16_384, authenticated: 262_144 };
/**
 * If the client leaves more unread, such as responses to pings, nothing more is read from it. A client
 * without credentials may leave only what fits the buffer of its socket.
 */
const unreadBytesMax = 1 << 20;

type Port = Pick<CallPort, 'socket' | 'isAnonymous'>;

export class FrameWriter {
  /** True if a response was sent since the last ping of the client. */
  hasResponded = false;
  /** Largest frame that the client accepts. */
  #frameBytesMax = frameBytesMax;
  /** True if the client has set the size of its header table since the last headers. */
  #owesTableUpdate = false;
  readonly #port: Port;
  readonly #onEnd: (call: Call) => void;
  #frames: Buffer[] = [];
  #isScheduled = false;
  /** Calls that have something to send, and do not wait for their client. */
  readonly #ready = new Set<Call>();
  /** Calls that wait until the client accepts more on this connection. */
  readonly #blocked = new Set<Call>();
  /** Bytes that the client accepts now, of all calls together. */
  #window = initialWindowBytes;

  /** `onEnd` is called when the last frame of a call is sent. */
  constructor(port: Port, onEnd: (call: Call) => void) {
    const { socket } = port;
    this.#port = port;
    this.#onEnd = onEnd;
    socket.on('drain', () => {
      socket.resume();
      this.flush();
    });
  }

  push(...frames: readonly Buffer[]): void {
    this.#frames.push(...frames);
    this.#schedule();
  }

  /** Applies the client's settings to all frames behind their acknowledgement. */
  acknowledge(settings: ReadonlyMap<number, number>): void {
    this.#frameBytesMax = settings.get(settingNumbers.frameBytesMax) ?? this.#frameBytesMax;
    this.#owesTableUpdate ||= settings.has(settingNumbers.headerTableBytes);
    this.push(encodeFrameHeader(frameTypes.settings, frameFlags.acknowledged, 0, 0));
  }

  /** Sends the last headers of a stream. `isHalfClosed`: the client has sent all of its request. */
  endStream(id: number, block: Buffer, isHalfClosed: boolean): void {
    this.#addHeaders(id, frameFlags.endStream, block);
    // The client need not send the rest.
    if (!isHalfClosed) this.#frames.push(encodeNumber(frameTypes.resetStream, id, errorCodes.none));
    this.#schedule();
  }

  schedule(call: Call): void {
    if (!this.#blocked.has(call)) this.#ready.add(call);
    this.#schedule();
  }

  remove(call: Call): void {
    this.#ready.delete(call);
    this.#blocked.delete(call);
  }

  /** The client accepts more bytes. False if they are too many. */
  addWindow(bytes: number): boolean {
    this.#window += bytes;
    this.#schedule();
    return this.#window <= windowBytesMax;
  }

  flush(): void {
    this.#isScheduled = false;
    const { socket, isAnonymous } = this.#port;
    // After GOAWAY, a write would be an error, and the client would not get the reason.
    if (!socket.writable) this.#frames = [];
    else if (!socket.writableNeedDrain)
      this.#addMessages(isAnonymous ? writeBytesMax.anonymous : writeBytesMax.authenticated);
    if (this.#frames.length > 0) {
      const bytes = Buffer.concat(this.#frames);
      this.#frames = [];
      socket.write(bytes);
      if (isAnonymous ? socket.writableNeedDrain : socket.writableLength > unreadBytesMax)
        socket.pause();
    }
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    process.nextTick(() => this.flush());
  }

  /** Adds one frame of each call at a time. */
  #addMessages(roomBytes: number): void {
    for (let room = roomBytes; room > 0;) {
      const call = this.#nextCall();
      if (call === undefined) return;
      const bytesMax = Math.min(room, this.#frameBytesMax, this.#window, call.sendWindow);
      room -= this.#addFrames(call, bytesMax);
    }
    this.#schedule();
  }

  /** Blocked calls have waited longest. They cost nothing until the client accepts more. */
  #nextCall(): Call | undefined {
    const calls = this.#window > 0 && this.#blocked.size > 0 ? this.#blocked : this.#ready;
    const [call] = calls;
    if (call !== undefined) calls.delete(call);
    return call;
  }

  /** Returns the number of bytes of messages and trailers. */
  #addFrames(call: Call, bytesMax: number): number {
    const { id } = call;
    let sent = 0;
    if (call.hasData) {
      if (!call.hasHeaders) this.#addHeaders(id, 0, responseHeaders);
      call.hasHeaders = true;
      if (bytesMax > 0) {
        const at = this.#frames.length;
        sent = call.take(bytesMax, this.#frames);
        this.#frames.splice(at, 0, encodeFrameHeader(frameTypes.data, 0, id, sent));
        this.#window -= sent;
        call.sendWindow -= sent;
        this.hasResponded = true;
      }
    }
    const { trailers } = call;
    if (trailers !== undefined) {
      const block = call.hasHeaders ? trailers : Buffer.concat([responseHeaders, trailers]);
      this.endStream(id, block, call.isHalfClosed);
      this.#onEnd(call);
      return sent + block.length;
    }
    if (call.hasData && this.#window <= 0) this.#blocked.add(call);
    else if (call.hasData && call.sendWindow > 0) this.#ready.add(call);
    return sent;
  }

  #addHeaders(id: number, flags: number, headers: Buffer): void {
    // RFC 9113, section 4.3.1. The table is not used, so that a size of 0 fits every setting.
    const block = this.#owesTableUpdate ? Buffer.concat([emptyTableUpdate, headers]) : headers;
    this.#owesTableUpdate = false;
    const allFlags = flags | frameFlags.endHeaders;
    this.hasResponded = true;
    this.#frames.push(encodeFrameHeader(frameTypes.headers, allFlags, id, block.length), block);
  }
}
