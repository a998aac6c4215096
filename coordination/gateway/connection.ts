/** One connection of a client: the handshake, then the requests of its session. */
import { createHash, randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import type { Sequencer } from '../chain/sequencer.ts';
import type { Result } from '../state/execute.ts';
import type { State } from '../state/state.ts';
import {
  type ConnectRequest,
  encodeConnectResponse,
  expiredResponse,
  parseConnectRequest,
  passwordBytes,
} from '../wire/handshake.ts';
import { codes, frameBytesMax, type Identity } from '../wire/protocol.ts';
import { ClientSocket } from './client-socket.ts';
import type { History } from './history.ts';
import { addressOf, connectionIdentities } from './identities.ts';
import { RequestQueue, requestHeaderBytes } from './request-queue.ts';
import { timeoutShares } from './session-keeper.ts';
import { Statistics } from './statistics.ts';
import type { Watcher, Watches } from './watches.ts';

export type ConnectionPort = {
  readonly state: State;
  readonly sequencer: Sequencer;
  readonly watches: Watches;
  readonly history: History;
  readonly statistics: Statistics;
  readonly superDigest: string | undefined;
  readonly timeoutMs: { readonly min: number; readonly max: number };
  /** The answer to a four-letter word; undefined if it is none. */
  answerWord(word: string, address: string): string | undefined;
  onSession(connection: Connection): void;
  /** Calls `serve` after the block that is being applied, or else after this turn. */
  serveSoon(connection: Connection): void;
  /** Calls `serve` after the next confirmed bundle. */
  waitForLease(connection: Connection): void;
  /** `reason`: undefined if it is no fault of the client or of the service. */
  onClose(connection: Connection, reason: string | undefined): void;
};

const connectBytesMax = 1_024;
const handshakeTimeoutMs = 10_000;
/** After this time, other connections are served first. */
const turnMs = 5;

export class Connection implements Watcher {
  readonly address: string;
  readonly clientPort: number;
  readonly statistics = new Statistics();
  /** 0 until the handshake is complete. */
  session = 0;
  /** 0 until the client has sent its first frame. */
  timeoutMs = 0;
  heardAtMs = performance.now();
  readonly #port: ConnectionPort;
  readonly #socket: ClientSocket;
  readonly #queue: RequestQueue;
  /** When the socket was accepted, then when its first frame arrived. */
  #startedAtMs = this.heardAtMs;
  /** Undefined outside of `serve`. */
  #turn: { readonly endsAtMs: number; isOver: boolean } | undefined;
  #isYielding = false;
  #isClosed = false;

  constructor(socket: Socket, port: ConnectionPort) {
    this.address = addressOf(socket);
    this.clientPort = socket.remotePort ?? 0;
    this.#port = port;
    this.#socket = new ClientSocket(socket, {
      onReady: () => this.serve(),
      onClose: () => this.close(undefined),
    });
    this.#queue = new RequestQueue({
      state: port.state,
      watches: port.watches,
      history: port.history,
      superDigest: port.superDigest,
      client: this,
      socket: this.#socket,
      submit: (lane, operation, onResult) => port.sequencer.submit(lane, operation, onResult),
      mustWait: () => this.#mustWait(),
      onAnswered: (receivedAtMs) => this.#onAnswered(receivedAtMs),
      onLast: () => this.#end(),
    });
  }

  get identities(): readonly Identity[] {
    return this.#port.state.sessions.get(this.session)?.identities ?? [];
  }

  get outstanding(): number {
    return this.#queue.length;
  }

  /** Memory of requests and replies. */
  get bufferedBytes(): number {
    return this.#socket.input.pendingBytes + this.#queue.bytes + this.#socket.unreadBytes;
  }

  /** Handles the frames that have arrived, and sends what is due. */
  serve(): void {
    if (this.#isClosed || this.#isYielding) return;
    const socket = this.#socket;
    if (this.timeoutMs === 0) this.#readHandshake();
    if (this.session === 0) {
      socket.setPaused(this.timeoutMs !== 0 && socket.input.pendingBytes > 0);
      return;
    }
    const now = performance.now();
    const turn = { endsAtMs: now + turnMs, isOver: false };
    this.#turn = turn;
    // The kernel may take all replies at once, and then no `drain` follows.
    for (let isAgain = true; isAgain && !this.#isClosed; ) {
      this.#readRequests(now);
      const { isCongested } = socket;
      this.#flush();
      isAgain = isCongested && !socket.isCongested;
    }
    this.#turn = undefined;
    if (this.#isClosed) return;
    socket.setPaused(this.#queue.isFull || socket.isCongested || turn.isOver);
    if (!turn.isOver) return;
    this.#isYielding = true;
    setImmediate(() => {
      this.#isYielding = false;
      this.serve();
    });
  }

  #mustWait(): boolean {
    return this.#socket.isCongested || this.#turn?.isOver === true;
  }

  #readRequests(now: number): void {
    const [socket, queue] = [this.#socket, this.#queue];
    queue.advance();
    while (!this.#isClosed && !queue.isFull && !this.#mustWait()) {
      const frame = socket.input.next(frameBytesMax);
      if (frame === undefined) return;
      if (frame === 'too-large') this.close(`a request has more than ${frameBytesMax} bytes`);
      else if (frame.length < requestHeaderBytes) this.close('a request has no header');
      else {
        this.heardAtMs = now;
        this.statistics.received++;
        this.#port.statistics.received++;
        queue.push(frame, now);
      }
    }
  }

  /** Any byte tells the client that its session is alive, which only a recent bundle ensures. */
  #flush(): void {
    if (this.#isClosed) return;
    const silentMs = performance.now() - this.#port.sequencer.confirmedAtMs;
    if (silentMs < timeoutShares.lease * this.timeoutMs) this.#socket.flush();
    else this.#port.waitForLease(this);
  }

  #readHandshake(): void {
    const { input } = this.#socket;
    const frame = input.next(connectBytesMax);
    if (frame === undefined) return;
    if (frame === 'too-large') {
      const answer = this.#port.answerWord(input.pending.toString('latin1', 0, 4), this.address);
      if (answer === undefined) this.close("the first bytes are not of ZooKeeper's protocol");
      else this.#end(Buffer.from(answer));
      return;
    }
    const request = parseConnectRequest(frame);
    if (request === undefined) this.close('the first frame is malformed');
    else this.#connect(request);
  }

  #connect(request: ConnectRequest): void {
    const { min, max } = this.#port.timeoutMs;
    const { session, hasReadOnlyFlag } = request;
    this.timeoutMs = Math.min(max, Math.max(min, request.timeoutMs));
    this.#startedAtMs = performance.now();
    if (!Number.isSafeInteger(session)) {
      this.#end(encodeConnectResponse(expiredResponse, hasReadOnlyFlag));
      return;
    }
    const password = session === 0 ? randomBytes(passwordBytes) : request.password;
    const operation = {
      kind: 'connect',
      session,
      passwordHash: createHash('sha256').update(password).digest().toString('latin1'),
      timeoutMs: this.timeoutMs,
      identities: connectionIdentities(this.#socket.socket),
    } as const;
    this.#port.sequencer.submit(this.#queue.lane, operation, (result) => {
      if (!this.#isClosed) this.#onConnected(request, password, result);
    });
  }

  #onConnected(request: ConnectRequest, password: Uint8Array, { code, session }: Result): void {
    const { hasReadOnlyFlag } = request;
    if (code === codes.sessionExpired) {
      this.#end(encodeConnectResponse(expiredResponse, hasReadOnlyFlag));
    } else if (code !== codes.ok) {
      const isFull = code === codes.quotaExceeded;
      this.close(
        isFull ? 'the service has too many sessions' : 'the certificate has too long a name',
      );
    } else if (request.lastZxid > this.#port.state.zxid) {
      this.close('the client has seen writes that this chain does not have');
    } else {
      this.session = session;
      this.heardAtMs = performance.now();
      const response = { session, password, timeoutMs: this.timeoutMs };
      this.#socket.output.raw(encodeConnectResponse(response, hasReadOnlyFlag));
      this.#port.onSession(this);
      this.#port.serveSoon(this);
    }
  }

  #onAnswered(receivedAtMs: number): void {
    const now = performance.now();
    // The client's further requests may not have been read meanwhile.
    if (this.#socket.isPaused) this.heardAtMs = now;
    if (this.#turn !== undefined && now >= this.#turn.endsAtMs) this.#turn.isOver = true;
    this.statistics.addReply(now - receivedAtMs);
    this.#port.statistics.addReply(now - receivedAtMs);
    this.#afterOutput();
  }

  sendEvent(frame: Uint8Array): void {
    if (this.#isClosed) return;
    this.#socket.output.raw(frame);
    this.statistics.sent++;
    this.#port.statistics.sent++;
    this.#afterOutput();
  }

  #afterOutput(): void {
    if (this.#socket.isOverfull) this.close('the client does not read its replies and events');
    else if (this.#turn === undefined) this.#port.serveSoon(this);
  }

  /** Closes the connection if the client, or this gateway, has waited too long. */
  checkTimeouts(now: number): void {
    if (this.timeoutMs === 0) {
      if (now - this.#startedAtMs > handshakeTimeoutMs) this.close('the client sent no handshake');
      return;
    }
    const waitingMs = now - Math.max(this.#startedAtMs, this.#port.sequencer.confirmedAtMs);
    if (waitingMs > timeoutShares.cutOff * this.timeoutMs)
      this.close('the orderers do not confirm the writes of this gateway');
  }

  /** Closes the connection after the replies so far, and these bytes. */
  #end(last?: Uint8Array): void {
    if (this.#isClosed) return;
    if (last !== undefined) this.#socket.output.raw(last);
    this.#release(undefined);
    this.#socket.end();
  }

  close(reason: string | undefined): void {
    if (this.#isClosed) return;
    this.#release(reason);
    this.#socket.socket.destroy();
  }

  #release(reason: string | undefined): void {
    this.#isClosed = true;
    this.#queue.close();
    this.#port.sequencer.cancel(this.#queue.lane);
    this.#port.watches.removeAll(this);
    this.#port.onClose(this, reason);
  }
}
