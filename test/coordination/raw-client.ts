/** Speaks ZooKeeper's protocol frame by frame, to a gateway or to a ZooKeeper. It sends no pings. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { FrameReader } from '../../coordination/wire/frame-reader.ts';
import {
  type ConnectRequest,
  type ConnectResponse,
  encodeConnectRequest,
  parseConnectResponse,
} from '../../coordination/wire/handshake.ts';
import { openAcl, writeAcl, xids } from '../../coordination/wire/protocol.ts';
import { JuteReader, JuteWriter } from '../../ledger/coordination/jute.ts';

export type RawReply = {
  readonly xid: number;
  readonly zxid: number;
  readonly code: number;
  readonly body: Buffer;
};

export const jute = (): JuteWriter => new JuteWriter();

export const createBody = (path: string, data = '', flags = 0): JuteWriter =>
  writeAcl(jute().text(path).text(data), openAcl).int(flags);

/** Such as `3 /a` for a change of the data of /a. */
export function describeEvent({ body }: RawReply): string {
  const reader = new JuteReader(body);
  const [type] = [reader.int(), reader.int()];
  return `${type} ${reader.text()}`;
}

export function sendWord(port: number, word: string): Promise<string> {
  const socket = connect({ host: '127.0.0.1', port });
  socket.write(word);
  return text(socket);
}

export class RawClient {
  readonly socket: Socket;
  readonly closed: Promise<unknown>;
  /** Events that `request` has passed over, as by `describeEvent`. */
  readonly events: string[] = [];
  /** Undefined until `handshake` has succeeded. */
  response: ConnectResponse | undefined;
  readonly #frames = new FrameReader();
  #wake = (): void => {};
  #xid = 0;

  constructor(port: number, localAddress = '127.0.0.1') {
    this.socket = connect({ host: '127.0.0.1', port, localAddress }).setNoDelay();
    this.closed = new Promise((resolve) => this.socket.on('error', () => {}).on('close', resolve));
    this.socket.on('close', () => this.#wake());
    this.socket.on('data', (chunk: Buffer) => {
      this.#frames.push(chunk);
      this.#wake();
    });
  }

  /** Opens a new session, unless the request names one. */
  static async connect(port: number, request: Partial<ConnectRequest> = {}): Promise<RawClient> {
    const client = new RawClient(port);
    await once(client.socket, 'connect');
    await client.handshake(request);
    return client;
  }

  /** Resolves to the frame of the response; undefined if the server closes the connection. */
  async handshake(request: Partial<ConnectRequest> = {}): Promise<Buffer | undefined> {
    const defaults = { lastZxid: 0, timeoutMs: 40_000, session: 0, hasReadOnlyFlag: true };
    this.socket.write(
      encodeConnectRequest({ ...defaults, password: Buffer.alloc(16), ...request }),
    );
    const frame = await this.nextFrame();
    this.response = frame && parseConnectResponse(frame);
    return frame;
  }

  /** Undefined when the connection is closed. */
  async nextFrame(): Promise<Buffer | undefined> {
    for (;;) {
      const frame = this.#frames.next(2 ** 31);
      if (frame instanceof Buffer) return frame;
      if (this.socket.closed) return undefined;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  /** The next reply or event. Rejects if the connection is closed. */
  async next(): Promise<RawReply> {
    const frame = await this.nextFrame();
    if (frame === undefined) throw new Error('the server has closed the connection');
    const reader = new JuteReader(frame);
    return { xid: reader.int(), zxid: reader.long(), code: reader.int(), body: reader.rest() };
  }

  send(opcode: number, body = jute(), xid = ++this.#xid): void {
    const header = jute()
      .int(8 + body.length)
      .int(xid)
      .int(opcode);
    this.socket.write(header.raw(body.finish()).finish());
  }

  /** The next reply that is no event. */
  async reply(): Promise<RawReply> {
    for (;;) {
      const reply = await this.next();
      if (reply.xid !== xids.event) return reply;
      this.events.push(describeEvent(reply));
    }
  }

  request(opcode: number, body?: JuteWriter, xid?: number): Promise<RawReply> {
    this.send(opcode, body, xid);
    return this.reply();
  }
}
