/** One connection to a gateway: the handshake, then frames. */
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { FrameReader } from '../wire/frame-reader.ts';
import {
  type ConnectRequest,
  type ConnectResponse,
  encodeConnectRequest,
  parseConnectResponse,
} from '../wire/handshake.ts';
import type { CoordinationOptions } from './types.ts';

export type Address = { readonly host: string; readonly port: number };

/** `host:port`, `[::1]:port`, or a host with the port 2181. Undefined for other texts. */
export function parseAddress(text: string): Address | undefined {
  const [, ipv6, name, digits = '2181'] =
    /^(?:\[([\da-f:.]+)\]|([\w.-]*[a-z_.][\w.-]*))(?::(\d{1,5}))?$/i.exec(text.trim()) ?? [];
  const host = ipv6 ?? name;
  return host === undefined || Number(digits) > 65_535 ? undefined : { host, port: Number(digits) };
}

export type LinkListener = {
  onConnected(response: ConnectResponse): void;
  onFrame(frame: Buffer): void;
  /** Called once, unless the link was closed by `close`. */
  onClose(reason: string): void;
};

const replyBytesMax = 256 << 20;

export class Link {
  /** When the last bytes arrived, or else when the link was opened. */
  heardAtMs = performance.now();
  readonly #socket: Socket;
  readonly #listener: LinkListener;
  #isConnected = false;
  #isClosed = false;

  constructor(
    { host, port }: Address,
    tls: CoordinationOptions['tls'],
    request: ConnectRequest,
    listener: LinkListener,
  ) {
    this.#listener = listener;
    this.#socket = tls
      ? connectTls({ host, port, ...tls, ...(!isIP(host) && { servername: host }) })
      : connect({ host, port });
    const frames = new FrameReader();
    this.#socket.setNoDelay(true).write(encodeConnectRequest(request));
    this.#socket.on('data', (chunk: Buffer) => {
      this.heardAtMs = performance.now();
      frames.push(chunk);
      for (let frame = frames.next(replyBytesMax); frame; frame = frames.next(replyBytesMax)) {
        if (frame === 'too-large') this.fail("the response is not of ZooKeeper's protocol");
        else this.#onFrame(frame);
        if (this.#isClosed) return;
      }
    });
    this.#socket.on('error', ({ code, message }: NodeJS.ErrnoException) =>
      this.fail(code ?? message),
    );
    this.#socket.on('close', () => this.fail('the gateway closed the connection'));
  }

  get isConnected(): boolean {
    return this.#isConnected && !this.#isClosed;
  }

  #onFrame(frame: Buffer): void {
    if (this.#isConnected) {
      this.#listener.onFrame(frame);
      return;
    }
    const response = parseConnectResponse(frame);
    this.#isConnected = response !== undefined;
    if (response === undefined) this.fail("the response is not of ZooKeeper's protocol");
    else this.#listener.onConnected(response);
  }

  /** The frames of one turn of the event loop share a write. */
  send(frame: Uint8Array): void {
    const socket = this.#socket;
    if (socket.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    socket.write(frame);
  }

  fail(reason: string): void {
    if (this.#isClosed) return;
    this.close();
    this.#listener.onClose(reason);
  }

  close(): void {
    this.#isClosed = true;
    this.#socket.destroy();
  }
}
