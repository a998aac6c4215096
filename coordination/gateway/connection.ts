/** One connection of a client: the handshake, then the requests of its session. */
import type { Socket } from 'node:net';
import { networkOf } from '../../base/limits/network-of.ts';
import type { State } from '../state/state.ts';
import { parseConnectRequest } from '../wire/handshake.ts';
import type { Identity } from '../wire/protocol.ts';
import type { BufferBudget } from './buffer-budget.ts';
import { ClientSocket } from './client-socket.ts';
import { addressOf } from './identities.ts';
import type { LimitName } from './limit-log.ts';
import { type OpeningPort, openSession } from './opening.ts';
import { isCostly, type Request, requestHeaderBytes } from './request-kinds.ts';
import { type QueueOwner, type QueuePort, RequestQueue } from './request-queue.ts';
import { renewLease, timeoutShares } from './session-keeper.ts';
import { Statistics, type Totals } from './statistics.ts';
import type { Turn, Turns } from './turns.ts';

export type ConnectionPort = OpeningPort &
  QueuePort & {
    readonly state: State;
    readonly turns: Turns;
    readonly buffers: BufferBudget;
    readonly totals: Totals;
    readonly timeoutMs: { readonly min: number; readonly max: number };
    /** The answer to a four-letter word; undefined if it is none. */
    answerWord(word: string, address: string): string | undefined;
    isCostlyWord(word: string): boolean;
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

export class Connection implements QueueOwner {
  readonly socket: Socket;
  readonly address: string;
  readonly network: string;
  readonly clientPort: number;
  statistics = new Statistics();
  /** 0 until the handshake is complete. */
  session = 0;
  /** 0 until the client has sent its first frame. */
  timeoutMs = 0;
  heardAtMs = performance.now();
  isClosed = false;
  /** True while the connection is closed for requests, and its last replies wait for the lease. */
  #isEnding = false;
  readonly #port: ConnectionPort;
  readonly #socket: ClientSocket;
  readonly #queue: RequestQueue;
  /** When the socket was accepted, then when its first frame arrived. */
  #startedAtMs = this.heardAtMs;
  /** Undefined outside of `serve`. */
  #turn: Turn | undefined;

  constructor(socket: Socket, port: ConnectionPort) {
    this.socket = socket;
    this.address = addressOf(socket);
    this.network = networkOf(this.address);
    this.clientPort = socket.remotePort ?? 0;
    this.#port = port;
    this.#socket = new ClientSocket(socket, {
      onReady: () => this.serve(),
      onHeard: () => {
        this.heardAtMs = performance.now();
      },
      onClose: () => this.close(undefined),
    });
    this.#queue = new RequestQueue(port, this, this.#socket);
    port.buffers.add(this);
  }

  get identities(): readonly Identity[] {
    return this.#port.state.sessions.get(this.session)?.identities ?? [];
  }

  get outstanding(): number {
    return this.#queue.length;
  }

  /** Memory of requests and replies. */
  get bufferedBytes(): number {
    return this.#socket.bufferedBytes + this.#queue.bufferedBytes;
  }

  /** Handles the frames that have arrived, and sends what is due. */
  serve(): void {
    if (this.#isEnding) this.#sendLast();
    if (this.isClosed) return;
    const [socket, { turns, buffers }] = [this.#socket, this.#port];
    const turn = turns.begin(this);
    this.#turn = turn;
    if (this.timeoutMs === 0) this.#readHandshake();
    // The kernel may take all replies at once, which ends the congestion.
    for (let isAgain = this.session !== 0; isAgain && !this.isClosed;) {
      this.#readRequests(turn.startedAtMs);
      const { isCongested } = socket;
      this.#flush();
      isAgain = isCongested && !socket.isCongested;
    }
    this.#turn = undefined;
    turns.end(this, turn);
    buffers.update(this);
    if (this.isClosed) return;
    const isOpening = this.session === 0 && this.timeoutMs !== 0 && socket.input.pendingBytes > 0;
    socket.setPaused(isOpening || this.#queue.isFull || socket.isCongested || turn.isOver);
  }

  mustWait(request?: Request): boolean {
    const turn = this.#turn!;
    if (this.#socket.isCongested) return true;
    const { tree } = this.#port.state;
    return !turn.allows(request !== undefined && turn.hasFreeSteps && isCostly(tree, request));
  }

  #readRequests(now: number): void {
    const [{ input }, queue] = [this.#socket, this.#queue];
    queue.advance();
    while (!this.isClosed && input.pendingBytes > 0 && !queue.isFull && !this.mustWait()) {
      const frame = input.next(this.#port.state.limits.requestBytes);
      if (frame === undefined) return;
      if (frame === 'too-large') this.closeAtLimit('request_bytes');
      else if (frame.length < requestHeaderBytes) this.close('a request has no header');
      else {
        this.heardAtMs = now;
        this.statistics.received++;
        this.#port.totals.statistics.received++;
        this.#port.totals.requests++;
        queue.push(frame, now);
      }
    }
  }

  /** Any byte tells the client that its session is alive, which only a recent bundle ensures. */
  #flush(): void {
    if (this.isClosed) return;
    if (renewLease(this.#port.follower.sequencer, this.timeoutMs)) this.#socket.flush();
    else this.#port.waitForLease(this);
  }

  #readHandshake(): void {
    const { input } = this.#socket;
    const frame = input.next(connectBytesMax);
    if (frame === undefined) return;
    // Read as the length of a frame, a four-letter word such as `ruok` is far above the limit.
    if (frame === 'too-large') {
      this.#answerWord(input.pending.toString('latin1', 0, 4));
      return;
    }
    const request = parseConnectRequest(frame);
    if (request === undefined) {
      this.close('the first frame is malformed');
      return;
    }
    const { min, max } = this.#port.timeoutMs;
    this.timeoutMs = Math.min(max, Math.max(min, request.timeoutMs));
    this.#startedAtMs = performance.now();
    openSession(this.#port, this, this.#queue.lane, request);
  }

  #answerWord(word: string): void {
    if (!this.#turn!.allows(this.#port.isCostlyWord(word))) return;
    const answer = this.#port.answerWord(word, this.address);
    if (answer === undefined) this.close("the first bytes are not of ZooKeeper's protocol");
    else this.end(Buffer.from(answer));
  }

  onOpened(session: number, response: Uint8Array): void {
    this.session = session;
    this.heardAtMs = performance.now();
    this.#socket.output.raw(response);
    this.#port.onSession(this);
    this.#port.serveSoon(this);
  }

  onAnswered(receivedAtMs: number): void {
    const now = performance.now();
    // The client's further requests may not have been read meanwhile.
    if (this.#socket.isPaused) this.heardAtMs = now;
    if (this.#turn !== undefined) this.#turn.nowMs = now;
    this.statistics.addReply(now - receivedAtMs);
    this.#port.totals.addReply(now - receivedAtMs);
    // Within a turn, congestion ends the replies, and `serve` counts them.
    if (this.#turn === undefined) this.#afterOutput();
  }

  sendEvent(frame: Uint8Array): void {
    if (this.isClosed) return;
    this.#socket.output.raw(frame);
    this.statistics.sent++;
    this.#port.totals.statistics.sent++;
    this.#afterOutput();
  }

  #afterOutput(): void {
    if (this.#turn === undefined) this.#port.serveSoon(this);
    this.#port.buffers.update(this);
  }

  /** Closes the connection if the client, or this gateway, has waited too long. */
  checkTimeouts(now: number): void {
    const isOverdue = now - this.#startedAtMs > handshakeTimeoutMs;
    const { confirmedAtMs } = this.#port.follower.sequencer;
    const waitingMs = now - Math.max(this.#startedAtMs, confirmedAtMs);
    if (this.timeoutMs === 0) {
      if (isOverdue) this.close('the client sent no handshake');
    } else if (waitingMs > timeoutShares.cutOff * this.timeoutMs)
      this.close('the orderers do not confirm the writes of this gateway');
    else if (isOverdue && this.session !== 0 && this.#queue.authentication.isPending)
      this.close('the gateway requires SASL, and the client has not authenticated in time');
  }

  /** Closes the connection after the replies so far, and these bytes. They stay in the budget. */
  end(last?: Uint8Array): void {
    if (this.isClosed) return;
    if (last !== undefined) this.#socket.output.raw(last);
    this.isClosed = true;
    this.#isEnding = true;
    this.#queue.close();
    const { state, follower } = this.#port;
    // Replies need no lease if they end with the news that this gateway does not have the session.
    const hasSession = state.sessions.get(this.session)?.gateway === follower.sequencer.gateway;
    this.#sendLast(hasSession);
  }

  #sendLast(isLeaseNeeded = true): void {
    const { follower, buffers } = this.#port;
    if (isLeaseNeeded && !renewLease(follower.sequencer, this.timeoutMs)) {
      this.#socket.setPaused(true);
      this.#port.waitForLease(this);
      buffers.update(this);
    } else {
      this.#release(undefined);
      this.#socket.end();
    }
  }

  closeAtLimit(limit: LimitName): void {
    this.#port.limitLog.report(limit, this);
    this.#destroy(undefined);
  }

  /** No effect on a connection that still sends its last replies. */
  close(reason: string | undefined): void {
    if (!this.isClosed || this.#isEnding || this.socket.destroyed) this.#destroy(reason);
  }

  #destroy(reason: string | undefined): void {
    if (!this.isClosed || this.#isEnding) this.#release(reason);
    this.#port.buffers.remove(this);
    this.#socket.destroy();
  }

  #release(reason: string | undefined): void {
    this.isClosed = true;
    this.#isEnding = false;
    this.#queue.close();
    this.#port.onClose(this, reason);
  }
}
