/** One connection to a gateway: the handshake, SASL, then frames. */
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { JuteReader, JuteWriter } from '../../ledger/coordination/jute.ts';
import { logIn, type SaslLogin } from '../sasl/digest-md5.ts';
import { FrameReader } from '../wire/frame-reader.ts';
import {
  type ConnectRequest,
  type ConnectResponse,
  encodeConnectRequest,
  parseConnectResponse,
} from '../wire/handshake.ts';
import { codes, opcodes } from '../wire/protocol.ts';
import { CoordinationError, type CoordinationOptions } from './types.ts';

export type Address = { readonly host: string; readonly port: number };

/** `host:port`, `[::1]:port`, or a host with the port 2181. Undefined for other texts. */
export function parseGatewayAddress(text: string): Address | undefined {
  const [, ipv6, name, digits = '2181'] =
    /^(?:\[([\da-f:.]+)\]|([\w.-]*[a-z_.][\w.-]*))(?::(\d{1,5}))?$/i.exec(text.trim()) ?? [];
  const host = ipv6 ?? name;
  return host === undefined || Number(digits) > 65_535 ? undefined : { host, port: Number(digits) };
}

type LinkListener = {
  onConnected(response: ConnectResponse): void;
  onFrame(frame: Buffer): void;
  /** The authentication has failed, and another attempt would fail, too. */
  onRefused(error: CoordinationError): void;
  /** Called once, unless the link was closed by `close`. */
  onClose(reason: string): void;
};

const replyBytesMax = 256 << 20;

export class Link {
  /** When the last bytes arrived, or else when the link was opened. */
  heardAtMs = performance.now();
  readonly #socket: Socket;
  readonly #listener: LinkListener;
  readonly #login: SaslLogin | undefined;
  /** The gateway's part of the handshake. */
  #response: ConnectResponse | undefined;
  #isConnected = false;
  #isClosed = false;

  constructor(
    { host, port }: Address,
    { tls, sasl }: Pick<CoordinationOptions, 'tls' | 'sasl'>,
    request: ConnectRequest,
    listener: LinkListener,
  ) {
    this.#listener = listener;
    this.#login = sasl && logIn(sasl);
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
    if (this.#isConnected) this.#listener.onFrame(frame);
    else if (this.#response !== undefined) this.#onSaslReply(new JuteReader(frame));
    else this.#onResponse(parseConnectResponse(frame));
  }

  #onResponse(response: ConnectResponse | undefined): void {
    this.#response = response;
    if (response === undefined) this.fail("the response is not of ZooKeeper's protocol");
    // An expired session has no timeout, and needs no authentication.
    else this.#proceed(response.timeoutMs > 0 ? this.#login?.next() : undefined);
  }

  #onSaslReply(reply: JuteReader): void {
    const [, , code, token] = [reply.int(), reply.long(), reply.int(), reply.buffer()];
    if (code === codes.authFailed) this.#refuse('the user or password of SASL was not accepted');
    else if (code !== codes.ok) this.fail(`the reply to SASL has the code ${code}`);
    else this.#proceed(this.#login!.next(token));
  }

  /** `step`: undefined without SASL. */
  #proceed(step: ReturnType<SaslLogin['next']> | undefined): void {
    if (step !== undefined && !step.done) {
      const writer = new JuteWriter();
      const frame = writer.beginSized();
      this.send(writer.int(0).int(opcodes.sasl).buffer(step.value).endSized(frame).finish());
    } else if (step?.value !== undefined) this.#refuse(step.value);
    else {
      this.#isConnected = true;
      this.#listener.onConnected(this.#response!);
    }
  }

  #refuse(reason: string): void {
    this.close();
    this.#listener.onRefused(new CoordinationError(codes.authFailed, undefined, reason));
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
