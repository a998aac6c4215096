/**
 * An HTTP/2 connection of a gRPC client (RFC 9113). Node's own HTTP/2 server closes a connection
 * after a thousand cancelled streams, and Fabric's Gateway cancels one for each transaction. This one
 * also takes a seventh of the CPU time for each call.
 */
import type { Socket } from 'node:net';
import { keepConnection } from '../../../base/limits/connection-limit.ts';
import { type Call, receiveWindowBytes } from './call.ts';
import { checkFrame } from './frame-rules.ts';
import { FrameWriter } from './frame-writer.ts';
import {
  encodeFrameHeader,
  encodeGoAway,
  encodeNumber,
  errorCodes,
  type Fault,
  type Frame,
  FrameReader,
  frameFlags,
  frameTypes,
  initialWindowBytes,
  protocolFault,
  unpad,
  windowBytesMax,
  windowTooLarge,
} from './frames.ts';
import { HeaderReader } from './header-reader.ts';
import { headerListBytesMax } from './headers.ts';
import { type CountOverhead, createOverheadLimit } from './overhead-limit.ts';
import { PacedInput } from './paced-input.ts';
import { type Keepalive, PingGuard } from './ping-guard.ts';
import { encodeSettings, readSettings, settingNumbers } from './settings.ts';
import { type StreamDependencies, type StreamPort, Streams } from './streams.ts';

export type ConnectionDependencies = StreamDependencies & {
  readonly limits: {
    /** For the preface of the client, with its settings. */
    readonly connectionTimeoutMs: number;
    readonly keepalive: Keepalive;
  };
  /** A call holds this number of received bytes. */
  readonly hold: (call: Call, bytes: number) => void;
  readonly onFault: (socket: Socket, why: string) => void;
  readonly now: () => number;
};

/** Bytes that all calls of a client together may send before they are received. */
const connectionWindowBytes = 16 << 20;
const pingBytes = 8;

export class Connection implements StreamPort {
  readonly socket: Socket;
  isAnonymous = true;
  readonly #dependencies: ConnectionDependencies;
  readonly #input: PacedInput;
  readonly #frames = new FrameReader();
  readonly #headers = new HeaderReader();
  readonly #writer: FrameWriter;
  readonly #streams: Streams;
  readonly #pings: PingGuard;
  readonly #isWithinOverhead: CountOverhead;
  /** Bytes that the client may send now. */
  #receiveWindow = connectionWindowBytes;
  #hasSettings = false;
  #state: 'open' | 'closing' | 'ended' = 'open';

  constructor(socket: Socket, dependencies: ConnectionDependencies) {
    const { limits, now } = dependencies;
    this.socket = socket;
    this.#dependencies = dependencies;
    this.#pings = new PingGuard(limits.keepalive, now);
    this.#isWithinOverhead = createOverheadLimit(now);
    this.#writer = new FrameWriter(this, (call) => this.#streams.remove(call));
    this.#streams = new Streams(this, this.#writer, dependencies);
    this.#writer.push(
      encodeSettings([
        [settingNumbers.concurrentStreamsMax, limits.streamsPerConnectionMax],
        [settingNumbers.initialWindow, receiveWindowBytes],
        [settingNumbers.headerListBytesMax, headerListBytesMax],
      ]),
      encodeNumber(frameTypes.windowUpdate, 0, connectionWindowBytes - initialWindowBytes),
    );
    const timer = setTimeout(() => {
      if (!this.#hasSettings) socket.destroy();
    }, limits.connectionTimeoutMs).unref();
    this.#input = new PacedInput(socket, (bytes) => {
      this.#pings.onReceived();
      const fault = this.#frames.read(bytes, (frame) => this.#onFrame(frame));
      if (fault !== undefined) this.#fail(fault);
    });
    socket.once('close', () => {
      clearTimeout(timer);
      this.#streams.removeAll();
    });
  }

  onAuthenticated(): void {
    if (!this.isAnonymous) return;
    this.isAnonymous = false;
    keepConnection(this.socket);
    this.#streams.onAuthenticated();
    this.#input.release();
  }

  schedule(call: Call): void {
    this.#writer.schedule(call);
  }

  grant(call: Call, bytes: number): void {
    call.receiveWindow += bytes;
    this.#writer.push(encodeNumber(frameTypes.windowUpdate, call.id, bytes));
  }

  hold(call: Call, bytes: number): void {
    this.#dependencies.hold(call, bytes);
  }

  reset(call: Call, code: number = errorCodes.enhanceYourCalm): void {
    this.#streams.reset(call.id, code);
  }

  addOverhead(count: number): Fault | undefined {
    if (this.#isWithinOverhead(count, this.isAnonymous)) return undefined;
    const why = 'the client sends settings, resets or invalid requests too often';
    return { code: errorCodes.enhanceYourCalm, why };
  }

  onIdle(): void {
    if (this.#state === 'closing') process.nextTick(() => this.#end(errorCodes.none));
  }

  /** Sends a ping to a silent client, and closes the connection if the last one was not answered. */
  checkAlive(): void {
    const action = this.#pings.check();
    if (action === 'close') this.socket.destroy();
    if (action === 'ping') this.#sendPing(0, Buffer.alloc(pingBytes));
  }

  /** Ends the connection after its calls, and asks the client to open no new ones. */
  close(): void {
    if (this.#state !== 'open') return;
    this.#state = 'closing';
    if (this.#streams.isEmpty) this.#end(errorCodes.none);
    else this.#writer.push(encodeGoAway(windowBytesMax, errorCodes.none));
  }

  #fail({ code, why }: Fault): void {
    if (this.socket.destroyed) return;
    this.#dependencies.onFault(this.socket, why);
    this.#end(code, why);
  }

  /** The client repeats calls that it has opened after the last stream. */
  #end(code: number, why = ''): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    this.#input.stop();
    this.#writer.push(encodeGoAway(this.#streams.lastStream, code, why));
    this.#writer.flush();
    this.#streams.removeAll();
    this.socket.destroySoon();
    // The client may read nothing any more.
    const { connectionTimeoutMs } = this.#dependencies.limits;
    const timer = setTimeout(() => this.socket.destroy(), connectionTimeoutMs).unref();
    this.socket.once('close', () => clearTimeout(timer));
  }

  #onFrame(frame: Frame): Fault | undefined {
    const { type, flags, stream } = frame;
    if (!this.#hasSettings && (type !== frameTypes.settings || flags & frameFlags.acknowledged))
      return protocolFault('the first frame must be SETTINGS');
    if (this.#headers.isOpen && type !== frameTypes.continuation)
      return protocolFault('headers are not continued');
    const fault = checkFrame(frame, this.#streams.lastStream);
    if (fault !== undefined) return fault;
    switch (type) {
      case frameTypes.data:
        return this.#onData(frame);
      case frameTypes.headers:
      case frameTypes.continuation: {
        const request = this.#headers.read(frame);
        return request === undefined || 'why' in request
          ? request
          : this.#streams.onHeaders(request);
      }
      case frameTypes.resetStream:
        return this.#streams.onReset(stream);
      case frameTypes.settings:
        return this.#onSettings(frame);
      case frameTypes.ping:
        return this.#onPing(frame);
      case frameTypes.windowUpdate:
        return this.#onWindowUpdate(frame);
      default:
        // After GOAWAY, the client closes the connection. Other frames have no meaning here.
        return undefined;
    }
  }

  #onData(frame: Frame): Fault | undefined {
    const { stream, flags, payload } = frame;
    const data = unpad(frame);
    if (data === undefined) return protocolFault('the padding of DATA is longer than the frame');
    // The window is renewed long before a client could exceed it: the calls have limits of their own.
    this.#receiveWindow -= payload.length;
    if (this.#receiveWindow <= connectionWindowBytes / 2) {
      const bytes = connectionWindowBytes - this.#receiveWindow;
      this.#receiveWindow += bytes;
      this.#writer.push(encodeNumber(frameTypes.windowUpdate, 0, bytes));
    }
    return this.#streams.onData(stream, data, payload.length, (flags & frameFlags.endStream) !== 0);
  }

  #onSettings({ flags, payload }: Frame): Fault | undefined {
    if (flags & frameFlags.acknowledged) return undefined;
    this.#hasSettings = true;
    const settings = readSettings(payload);
    if ('why' in settings) return settings;
    this.#writer.acknowledge(settings);
    const window = settings.get(settingNumbers.initialWindow);
    const fault = window === undefined ? undefined : this.#streams.onInitialWindow(window);
    return fault ?? this.addOverhead(1);
  }

  #onPing({ flags, payload }: Frame): Fault | undefined {
    if (flags & frameFlags.acknowledged) return undefined;
    this.#sendPing(frameFlags.acknowledged, Buffer.from(payload));
    const isAccepted = this.#pings.accept(this.#writer.hasResponded);
    this.#writer.hasResponded = false;
    return isAccepted ? undefined : { code: errorCodes.enhanceYourCalm, why: 'too_many_pings' };
  }

  #sendPing(flags: number, payload: Buffer): void {
    this.#writer.push(encodeFrameHeader(frameTypes.ping, flags, 0, pingBytes), payload);
  }

  #onWindowUpdate({ stream, payload }: Frame): Fault | undefined {
    const bytes = payload.readUInt32BE() % 2 ** 31;
    if (stream !== 0) return this.#streams.onWindowUpdate(stream, bytes);
    if (bytes === 0) return protocolFault('WINDOW_UPDATE has no increment');
    return this.#writer.addWindow(bytes) ? undefined : windowTooLarge;
  }
}
