/**
 * A session that outlives its connections. After a lost one, the client connects to the next gateway,
 * and sends its credentials, its watches and all unanswered requests again. Writes are numbered, so
 * that each takes effect once.
 */
import { setMaxListeners } from 'node:events';
import { JuteReader, JuteWriter } from '../../ledger/coordination/jute.ts';
import { type ConnectResponse, passwordBytes } from '../wire/handshake.ts';
import { codes, frameBytesMax, opcodes, xids } from '../wire/protocol.ts';
import { type Address, Link, parseGatewayAddress } from './link.ts';
import { CoordinationError, type CoordinationOptions } from './types.ts';

export type RequestContent = {
  readonly opcode: number;
  /** For the message of an error. */
  readonly path?: string;
  readonly isWrite?: boolean;
  readonly body: JuteWriter;
};

type Request = RequestContent & {
  /** Of a write; else 0. */
  readonly number: number;
  readonly resolve: (reply: JuteReader) => void;
  readonly reject: (error: unknown) => void;
  /** True if it belongs to one connection, and is not sent again. */
  readonly isPrelude: boolean;
  sentAtMs: number;
};

type SessionListener = {
  /** The requests that a new connection needs before all others. */
  prelude(): readonly RequestContent[];
  onEvent(path: string, type: number): void;
  /** Events may have been missed. */
  onConnected(): void;
};

/** The service keeps the replies to this many writes, unless they are unusually long. */
const sentMax = 512;
/** Fractions of the session timeout. */
const shares = { ping: 1 / 8, silence: 1 / 3, certain: 2 / 3 } as const;
const retryPauseMs = 100;

export class ClientSession {
  id = 0;
  timeoutMs: number;
  /** The newest write that the gateway had applied at its last reply. */
  lastZxid = 0;
  /** Resolves after the first handshake. */
  readonly opened: Promise<void>;
  readonly #options: CoordinationOptions;
  readonly #addresses: readonly Address[];
  readonly #listener: SessionListener;
  readonly #ended = new AbortController();
  #password: Uint8Array = new Uint8Array(passwordBytes);
  #link: Link | undefined;
  #sent: Request[] = [];
  #unsent: Request[] = [];
  /** The large request whose size is being checked with the gateway, and the last that has passed. */
  #large: { checking?: Request; passed?: Request } = {};
  #numbers = { last: 0, answered: 0, xid: 0 };
  /** Of the ping without a reply; 0 if there is none. */
  #pingSentAtMs = 0;
  /** When the newest request with a reply was sent. */
  #confirmedAtMs = 0;
  #attempts = { total: 0, failed: 0, sinceMs: performance.now() };
  #timer: NodeJS.Timeout | undefined;
  #onOpened = (): void => {};

  constructor(options: CoordinationOptions, listener: SessionListener) {
    const { gateways, sessionTimeoutMs = 10_000 } = options;
    const addresses = Array.isArray(gateways) ? gateways.map(parseGatewayAddress) : [];
    if (addresses.length === 0 || addresses.includes(undefined))
      throw new TypeError("`gateways` must be a list of addresses, such as ['127.0.0.1:2181']");
    if (!(sessionTimeoutMs >= 1 && sessionTimeoutMs < 2 ** 31))
      throw new RangeError('`sessionTimeoutMs` must be a positive number');
    const { sasl } = options;
    if (
      sasl !== undefined &&
      !(typeof sasl?.user === 'string' && typeof sasl.password === 'string')
    )
      throw new TypeError('`sasl` must have a `user` and a `password`');
    this.#addresses = addresses as Address[];
    this.#options = options;
    this.#listener = listener;
    this.timeoutMs = sessionTimeoutMs;
    setMaxListeners(0, this.ended);
    this.opened = new Promise((resolve, reject) => {
      this.#onOpened = resolve;
      this.ended.addEventListener('abort', () => reject(this.ended.reason));
    });
    this.#connect();
  }

  get ended(): AbortSignal {
    return this.#ended.signal;
  }

  /**
   * For how long the session certainly lasts. A gateway replies only while all others wait at least
   * three quarters of the timeout before they end it (`gateway/session-keeper.ts`).
   */
  get certainMs(): number {
    return this.#confirmedAtMs + shares.certain * this.timeoutMs - performance.now();
  }

  /** Resolves to the body of the reply. Rejects with a CoordinationError. */
  request(content: RequestContent): Promise<JuteReader> {
    return new Promise((resolve, reject) => {
      this.ended.throwIfAborted();
      const number = content.isWrite ? ++this.#numbers.last : 0;
      this.#unsent.push({ number, resolve, reject, isPrelude: false, sentAtMs: 0, ...content });
      this.#sendUnsent();
    });
  }

  #sendUnsent(): void {
    while (this.#link?.isConnected && this.#unsent.length > 0 && this.#sent.length < sentMax) {
      const first = this.#unsent[0]!;
      if (first === this.#large.checking) return;
      const isUnchecked = isLarge(first) && first !== this.#large.passed;
      const request = isUnchecked ? this.#checkSize(first) : this.#unsent.shift()!;
      const { opcode, number, body } = request;
      const writer = new JuteWriter(32 + body.length);
      const frame = writer.beginSized();
      this.#numbers.xid = (this.#numbers.xid % 0x7fff_ffff) + 1;
      writer.int(opcode === opcodes.auth ? xids.auth : this.#numbers.xid);
      if (number > 0) writer.int(opcodes.once).long(number).long(this.#numbers.answered);
      request.sentAtMs = performance.now();
      this.#sent.push(request);
      this.#link.send(writer.int(opcode).raw(body.finish()).endSized(frame).finish());
    }
  }

  /** Returns the query for the limit. The large request and all later ones wait for its reply. */
  #checkSize(large: Request): Request {
    const settle = (reply?: JuteReader): void => {
      const error = sizeError(large, reply);
      this.#large = { passed: large };
      if (error !== undefined) this.#unsent.shift()!.reject(error);
    };
    this.#large = { checking: large };
    const settlers = { resolve: settle, reject: () => settle() };
    return { number: 0, isPrelude: true, sentAtMs: 0, ...limitQuery, ...settlers };
  }

  #connect(): void {
    const address = this.#addresses[this.#attempts.total++ % this.#addresses.length]!;
    const { id: session, lastZxid, timeoutMs } = this;
    const request = {
      session,
      lastZxid,
      timeoutMs,
      password: this.#password,
      hasReadOnlyFlag: true,
    };
    const sentAtMs = performance.now();
    this.#link = new Link(address, this.#options, request, {
      onConnected: (response) => this.#onConnected(response, sentAtMs),
      onFrame: (frame) => this.#onFrame(new JuteReader(frame)),
      onRefused: (error) => this.end(error),
      onClose: (reason) => this.#onClose(`${address.host}:${address.port}: ${reason}`),
    });
    this.#pingSentAtMs = 0;
    this.#watchLink();
  }

  #watchLink(): void {
    clearTimeout(this.#timer);
    // After the socket was read: a timer that is late would take the gateway for silent.
    const link = this.#link!;
    this.#timer = setTimeout(
      () => setImmediate(() => this.#checkLink(link)),
      shares.ping * this.timeoutMs,
    );
  }

  #checkLink(link: Link): void {
    if (link !== this.#link) return;
    const now = performance.now();
    const awaitedAtMs = link.isConnected ? this.#pingSentAtMs || now : link.heardAtMs;
    if (
      now - Math.max(awaitedAtMs, link.heardAtMs) >=
      (shares.silence - shares.ping) * this.timeoutMs
    ) {
      link.fail('the gateway does not respond');
      return;
    }
    if (link.isConnected && this.#pingSentAtMs === 0) {
      this.#pingSentAtMs = now;
      link.send(new JuteWriter().int(8).int(xids.ping).int(opcodes.ping).finish());
    }
    this.#watchLink();
  }

  #onConnected({ session, password, timeoutMs }: ConnectResponse, sentAtMs: number): void {
    if (timeoutMs <= 0) {
      this.end(new CoordinationError(codes.sessionExpired));
      return;
    }
    this.id = session;
    this.timeoutMs = timeoutMs;
    this.#password = password;
    this.#confirmedAtMs = sentAtMs;
    this.#attempts.failed = 0;
    const reject = (error: unknown): void => this.end(error);
    const settlers = { number: 0, resolve: () => {}, reject, isPrelude: true, sentAtMs: 0 };
    const prelude = this.#listener.prelude().map((content) => ({ ...settlers, ...content }));
    this.#unsent = [...prelude, ...this.#unsent];
    this.#sendUnsent();
    this.#watchLink();
    this.#onOpened();
    this.#listener.onConnected();
  }

  #onFrame(reader: JuteReader): void {
    const [xid, zxid, code] = [reader.int(), reader.long(), reader.int()];
    if (xid === xids.event) {
      const [type, , path] = [reader.int(), reader.int(), reader.text()];
      this.#listener.onEvent(path, type);
      return;
    }
    this.lastZxid = Math.max(this.lastZxid, zxid);
    if (xid === xids.ping) {
      this.#confirmedAtMs = Math.max(this.#confirmedAtMs, this.#pingSentAtMs);
      this.#pingSentAtMs = 0;
    } else if (code === codes.sessionExpired) this.end(new CoordinationError(code));
    else if (code === codes.sessionMoved || this.#sent.length === 0 || !reader.isValid)
      this.#link?.fail('the reply belongs to no request of this connection');
    else this.#onReply(this.#sent.shift()!, code, reader);
  }

  #onReply(
    { number, path, sentAtMs, resolve, reject }: Request,
    code: number,
    body: JuteReader,
  ): void {
    this.#confirmedAtMs = Math.max(this.#confirmedAtMs, sentAtMs);
    if (number > 0) this.#numbers.answered = number;
    if (code === codes.ok) resolve(body);
    else if (code !== codes.connectionLoss) reject(new CoordinationError(code, path));
    else reject(new CoordinationError(code, path, 'the write was executed, and its reply is lost'));
    this.#sendUnsent();
  }

  #onClose(reason: string): void {
    this.#link = undefined;
    this.#large = {};
    clearTimeout(this.#timer);
    this.#unsent = [...this.#sent.splice(0), ...this.#unsent].filter(({ isPrelude }) => !isPrelude);
    const attempts = this.#attempts;
    if (attempts.failed++ === 0 && this.id !== 0) attempts.sinceMs = performance.now();
    const { retryMs = 600_000, firstRetryMs = 10_000 } = this.#options;
    const hasTriedAll = attempts.failed >= this.#addresses.length + Number(this.id !== 0);
    if (hasTriedAll && performance.now() - attempts.sinceMs >= (this.id ? retryMs : firstRetryMs))
      this.end(
        new CoordinationError(codes.connectionLoss, undefined, `no gateway responds (${reason})`),
      );
    else this.#timer = setTimeout(() => this.#connect(), hasTriedAll ? retryPauseMs : 0);
  }

  /** Stops using the session, without telling the service. All requests are rejected. */
  end(reason: unknown): void {
    clearTimeout(this.#timer);
    this.#link?.close();
    this.#link = undefined;
    this.#ended.abort(reason);
    for (const request of [...this.#sent.splice(0), ...this.#unsent.splice(0)])
      if (!request.isPrelude) request.reject(errorAtEnd(request, this.ended.reason));
  }
}

/** A write that was sent once may have taken effect, although the session has ended. */
function errorAtEnd({ number, sentAtMs, path }: Request, reason: unknown): unknown {
  if (number === 0 || sentAtMs === 0 || !(reason instanceof CoordinationError)) return reason;
  const detail = `${reason.message}, and the write may have taken effect`;
  const error = new CoordinationError(codes.connectionLoss, path, detail);
  return Object.assign(error, { code: reason.code, outcome: 'unknown' });
}

/** Frame header, and the fields of `once`. */
const overheadBytes = 28;

/**
 * Operators can raise the limit of the service, and a gateway closes the connection at a request above it. The client
 * would send that request again for ever, so it asks for the limit before each request that exceeds the default.
 */
const isLarge = ({ body }: RequestContent): boolean => body.length + overheadBytes > frameBytesMax;

const limitQuery = { opcode: opcodes.getRequestLimit, body: new JuteWriter(0) } as const;

/** `reply`: to `limitQuery`; undefined if the gateway does not know that request. */
function sizeError(
  { path, body }: RequestContent,
  reply: JuteReader | undefined,
): CoordinationError | undefined {
  const bytesMax = reply?.int() ?? frameBytesMax;
  if (body.length + overheadBytes <= bytesMax) return undefined;
  const size = `${Number((bytesMax / 2 ** 20).toFixed(2))} MiB`;
  const remedy = '`verbatim coordination limits --request-bytes` raises the limit';
  return new CoordinationError(
    codes.badArguments,
    path,
    `a request has at most ${size}; ${remedy}`,
  );
}
