/** The streams of one connection (RFC 9113, section 5): opens calls, and passes their frames to them. */
import { Call, type CallHandler, type CallLimits, type CallPort, type Method } from './call.ts';
import type { CallLimit } from './call-limit.ts';
import type { FrameWriter } from './frame-writer.ts';
import {
  encodeNumber,
  errorCodes,
  type Fault,
  frameTypes,
  initialWindowBytes,
  protocolFault,
  windowBytesMax,
  windowTooLarge,
} from './frames.ts';
import type { GrpcStatus } from './grpc-status.ts';
import type { Request } from './header-reader.ts';
import { checkRequest, isRequest } from './request-rules.ts';

export type StreamDependencies = {
  readonly limits: CallLimits & { readonly streamsPerConnectionMax: number };
  /** By path, such as `/orderer.AtomicBroadcast/Broadcast`. */
  readonly methods: ReadonlyMap<string, Method>;
  /** Shared by all connections. */
  readonly callLimit: CallLimit;
};

/** The connection, as its streams see it. */
export interface StreamPort extends CallPort {
  /** Counts frames that lead to no response. A fault if the client sends too many. */
  addOverhead(count: number): Fault | undefined;
  /** The last call has ended. */
  onIdle(): void;
}

/** Changing the windows of this number of calls counts as one frame of overhead. */
const windowChangesPerFrame = 100;
const noData = Buffer.alloc(0);

export class Streams {
  /** The highest stream that the client has opened. */
  lastStream = 0;
  readonly #port: StreamPort;
  readonly #writer: FrameWriter;
  readonly #dependencies: StreamDependencies;
  readonly #calls = new Map<number, Call>();
  /** Bytes that the client accepts on a new stream. */
  #callWindow = initialWindowBytes;
  /**
   * The stream that the client has ended last. On other closed streams, frames are ignored: the client
   * may not know yet that the server has ended them.
   */
  #endedByClient = 0;

  constructor(port: StreamPort, writer: FrameWriter, dependencies: StreamDependencies) {
    this.#port = port;
    this.#writer = writer;
    this.#dependencies = dependencies;
  }

  get isEmpty(): boolean {
    return this.#calls.size === 0;
  }

  onHeaders(request: Request): Fault | undefined {
    const { stream, isLast, headers } = request;
    if (stream > this.lastStream) return this.#open(request);
    const call = this.#calls.get(stream);
    if (call === undefined && isRequest(headers))
      return protocolFault(`a request opens stream ${stream} after stream ${this.lastStream}`);
    if (this.#isEnded(stream, call)) return this.#refuse(stream, errorCodes.streamClosed);
    if (call === undefined) return undefined;
    const areTrailers = isLast && headers !== 'malformed' && !isRequest(headers);
    return areTrailers
      ? this.onData(stream, noData, 0, true)
      : this.#refuse(stream, errorCodes.protocol);
  }

  /** `frameBytes` includes padding. */
  onData(stream: number, data: Buffer, frameBytes: number, isLast: boolean): Fault | undefined {
    const call = this.#calls.get(stream);
    if (this.#isEnded(stream, call)) return this.#refuse(stream, errorCodes.streamClosed);
    if (call === undefined) return undefined;
    call.receiveWindow -= frameBytes;
    if (call.receiveWindow < 0)
      return { code: errorCodes.flowControl, why: 'the client sends more than it may' };
    if (call.missingContentBytes !== undefined) {
      call.missingContentBytes -= data.length;
      if (isLast ? call.missingContentBytes !== 0 : call.missingContentBytes < 0)
        return this.#refuse(stream, errorCodes.protocol);
    }
    if (isLast) this.#endedByClient = stream;
    call.receive(data, frameBytes, isLast);
    return undefined;
  }

  onReset(stream: number): Fault | undefined {
    const call = this.#calls.get(stream);
    if (call === undefined) return undefined;
    this.#endedByClient = stream;
    this.remove(call);
    return call.hasHeaders ? undefined : this.#port.addOverhead(1);
  }

  onWindowUpdate(stream: number, bytes: number): Fault | undefined {
    const call = this.#calls.get(stream);
    if (call === undefined) return undefined;
    if (bytes === 0) return this.#refuse(stream, errorCodes.protocol);
    call.sendWindow += bytes;
    if (call.sendWindow > windowBytesMax) return this.#refuse(stream, errorCodes.flowControl);
    this.#writer.schedule(call);
    return undefined;
  }

  /** The client accepts another number of bytes on each stream. */
  onInitialWindow(bytes: number): Fault | undefined {
    const change = bytes - this.#callWindow;
    if (change === 0) return undefined;
    this.#callWindow = bytes;
    for (const call of this.#calls.values()) {
      call.sendWindow += change;
      if (call.sendWindow > windowBytesMax) return windowTooLarge;
      if (call.hasData) this.#writer.schedule(call);
    }
    return this.#port.addOverhead(this.#calls.size / windowChangesPerFrame);
  }

  onAuthenticated(): void {
    for (const call of this.#calls.values()) {
      this.#dependencies.callLimit.onAuthenticated(call);
      call.stopWaitingForMessage();
    }
  }

  /** Ends the stream at once, and drops what its call has not sent. */
  reset(stream: number, code: number): void {
    const call = this.#calls.get(stream);
    if (call !== undefined) this.remove(call);
    // Frames that are under way get no further reset.
    if (stream === this.#endedByClient) this.#endedByClient = 0;
    this.#writer.push(encodeNumber(frameTypes.resetStream, stream, code));
  }

  remove(call: Call): void {
    if (!this.#calls.delete(call.id)) return;
    this.#dependencies.callLimit.remove(call);
    this.#writer.remove(call);
    call.close();
    if (this.isEmpty) this.#port.onIdle();
  }

  removeAll(): void {
    for (const call of [...this.#calls.values()]) this.remove(call);
  }

  #open({ stream, isLast, headers }: Request): Fault | undefined {
    this.lastStream = stream;
    const { limits, methods, callLimit } = this.#dependencies;
    if (this.#calls.size >= limits.streamsPerConnectionMax || callLimit.isFull)
      return this.#refuse(stream, errorCodes.refusedStream);
    const request = checkRequest(headers);
    if (request.kind === 'malformed') return this.#refuse(stream, errorCodes.protocol);
    if (request.kind === 'refused') {
      this.#writer.endStream(stream, request.response, isLast);
      return this.#port.addOverhead(1);
    }
    const method = methods.get(request.path ?? '') ?? refusedMethod(request.path, methods.keys());
    const call = new Call(stream, this.#port, method, request, limits, this.#callWindow);
    this.#calls.set(stream, call);
    callLimit.add(call);
    return isLast ? this.onData(stream, noData, 0, true) : undefined;
  }

  /** True if the client has said that it sends nothing more on the stream. */
  #isEnded(stream: number, call: Call | undefined): boolean {
    return call?.isHalfClosed ?? stream === this.#endedByClient;
  }

  /** A stream error (section 5.4.2): the other streams go on. */
  #refuse(stream: number, code: number): Fault | undefined {
    this.reset(stream, code);
    return this.#port.addOverhead(1);
  }
}

/** Characters of an unknown path that the response repeats. */
const pathLengthMax = 256;

const ignoreMessages: CallHandler = { onMessage() {}, onHalfClose() {} };

/**
 * Answers calls of methods that do not exist.
 * `path`: undefined if the headers of the request are too large. `methods`: the paths that exist.
 */
function refusedMethod(path: string | undefined, methods: Iterable<string>): Method {
  const status: GrpcStatus =
    path === undefined
      ? { code: 'ResourceExhausted', details: 'the headers are too large' }
      : {
          code: 'Unimplemented',
          details: explainUnknownPath(path.slice(0, pathLengthMax), [...methods]),
        };
  return {
    serve(call: Call): CallHandler {
      call.end(status);
      return ignoreMessages;
    },
    onStart: () => () => {},
    onReceived() {},
    onSent() {},
  };
}

function explainUnknownPath(path: string, methods: readonly string[]): string {
  const slash = path.lastIndexOf('/');
  const [service, method] = [path.slice(1, slash), path.slice(slash + 1)];
  if (!path.startsWith('/') || slash < 2) return `malformed method name: "${path}"`;
  const isKnown = methods.some((known) => known.startsWith(`/${service}/`));
  return isKnown ? `unknown method ${method} for service ${service}` : `unknown service ${service}`;
}
