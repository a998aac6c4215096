/**
 * Serves the requests of one client in their order. Writes are passed on at once, without waiting for
 * earlier ones. A read between two writes is served while the block is applied: after the first has
 * taken effect, and before the second does.
 */

import type { JuteReader, JuteWriter } from '../../ledger/coordination/jute.ts';
import type { Follower } from '../chain/follower.ts';
import type { Lane } from '../chain/sequencer.ts';
import type { Result } from '../state/execute.ts';
import { limitNewQuotas } from '../state/quota.ts';
import { toStoredRequest } from '../state/stored-acls.ts';
import { type Code, codes, hasFailedPart, type Identity, opcodes } from '../wire/protocol.ts';
import { Authentication, type AuthenticationPort } from './authentication.ts';
import { BorrowedIdentities } from './borrowed-identities.ts';
import type { ClientSocket } from './client-socket.ts';
import { EnclosedReads, type EnclosedTotal } from './enclosed-reads.ts';
import type { History } from './history.ts';
import { type Read, type ReadContext, treeReads } from './reads.ts';
import {
  bodyOf,
  estimateReplyBytes,
  isBarrier,
  orderedOpcodes,
  type Request,
} from './request-kinds.ts';
import type { ServedClient } from './served-client.ts';
import { watchRequests } from './watch-requests.ts';

/** What the connections of a gateway share. */
export type QueuePort = AuthenticationPort &
  Omit<ReadContext, 'client'> & {
    readonly follower: Follower;
    readonly history: History;
    readonly enclosedTotal: EnclosedTotal;
  };

export type QueueOwner = ServedClient & {
  /** True if the request may not be served now. `advance` is called again later. */
  mustWait(request: Request): boolean;
  /** A request that arrived at this time was answered. `advance` is called soon. */
  onAnswered(receivedAtMs: number): void;
};

const reads = new Map<number, Read>([...treeReads, ...watchRequests]);
const unimplemented: Read = () => codes.unimplemented;

/** Above these, nothing more is read. Pings must pass while the largest request is being ordered. */
const queueMax = { requests: 4_096, largestRequests: 2 } as const;
/** Memory of a queued request besides its frame. */
const requestOverheadBytes = 256;
const replyHeaderBytes = 20;

export class RequestQueue {
  /** The operations that the sequencer has not sent yet. */
  readonly lane: Lane = [];
  readonly authentication: Authentication;
  readonly #port: QueuePort;
  readonly #client: QueueOwner;
  readonly #socket: ClientSocket;
  readonly #context: ReadContext;
  readonly #enclosed: EnclosedReads;
  readonly #borrowed: BorrowedIdentities;
  #requests: Request[] = [];
  #bytes = 0;
  /** The writes among this many requests were passed on. The first of them is a write or a barrier. */
  #started = 0;
  /** Number of these writes. */
  #writes = 0;

  constructor(port: QueuePort, client: QueueOwner, socket: ClientSocket) {
    this.#port = port;
    this.#client = client;
    this.#socket = socket;
    this.#enclosed = new EnclosedReads(port.enclosedTotal);
    this.#context = { state: port.state, watches: port.watches, limitLog: port.limitLog, client };
    const addIdentity = (identity: Identity, onResult: (code: Code) => void): void => {
      const operation = { kind: 'authenticate', session: client.session, identity } as const;
      port.follower.sequencer.submit(this.lane, operation, ({ code }) => onResult(code));
    };
    this.authentication = new Authentication(port, client, addIdentity);
    this.#borrowed = new BorrowedIdentities({
      state: port.state,
      client,
      // The result is ignored: without the identity, the write that follows fails and reports that.
      borrow: (identity) => addIdentity(identity, () => {}),
      onLimit: () => port.limitLog.report('borrowed_identities', client),
    });
  }

  get length(): number {
    return this.#requests.length;
  }

  get bufferedBytes(): number {
    return this.#bytes + requestOverheadBytes * this.#requests.length;
  }

  get isFull(): boolean {
    const bytesMax = queueMax.largestRequests * this.#port.state.limits.requestBytes;
    return this.#requests.length >= queueMax.requests || this.#bytes > bytesMax;
  }

  /** `frame` has at least its header. */
  push(frame: Buffer, receivedAtMs: number): void {
    const [xid, opcode] = [frame.readInt32BE(0), frame.readInt32BE(4)];
    if (opcode === opcodes.ping) this.#endReply(this.#beginReply(xid), codes.ok);
    else this.#requests.push({ xid, opcode, bytes: frame, receivedAtMs, heldBytes: 0 });
    const last = this.#requests.at(-1);
    if (last === undefined) return;
    last.heldBytes += frame.length;
    this.#bytes += frame.length;
    if (opcode !== opcodes.ping) this.advance();
  }

  /** Serves and passes on what can be. */
  advance(): void {
    const [requests, client] = [this.#requests, this.#client];
    while (this.#started === 0 && requests.length > 0 && !client.isClosed) {
      const request = requests[0]!;
      if (client.mustWait(request)) return;
      if (!this.authentication.admits(request.opcode)) this.#finishBarrier(codes.saslRequired);
      else if (orderedOpcodes.has(request.opcode)) break;
      else if (isBarrier(request.opcode)) this.#startBarrier(request);
      else this.#serveRead();
    }
    if (!client.isClosed && !isBarrier(requests[0]?.opcode ?? 0)) this.#passOnWrites();
  }

  #passOnWrites(): void {
    const { state, follower } = this.#port;
    for (; this.#started < this.#requests.length; this.#started++) {
      const request = this.#requests[this.#started]!;
      // Only the first request was checked, and may be one that needs no authentication.
      if (this.#started > 0 && this.authentication.isPending) return;
      if (orderedOpcodes.has(request.opcode)) {
        if (!this.#enclosed.addWrite(request.bytes.length)) return;
        const stored = toStoredRequest(limitNewQuotas(request.bytes.subarray(4)));
        const bytes = this.#borrowed.prepare(stored, this.#writes === 0);
        this.#writes++;
        const operation = { kind: 'request', session: this.#client.session, bytes } as const;
        follower.sequencer.submit(this.lane, operation, this.#onResult);
      } else if (isBarrier(request.opcode)) return;
      else this.#enclosed.addRead(estimateReplyBytes(state.tree, request));
    }
  }

  readonly #onResult = ({ code, body }: Result): void => {
    const client = this.#client;
    if (client.isClosed) return;
    const { opcode } = this.#requests[0]!;
    this.#writes--;
    if (code === codes.quotaExceeded || hasFailedPart(body, codes.quotaExceeded))
      this.#port.limitLog.report('tree_or_quota', client);
    this.#answer(code, (reply) => reply.rawBlob(body));
    const isGone = code === codes.sessionExpired || code === codes.sessionMoved;
    if (opcode === opcodes.closeSession || isGone) client.end();
    else if (this.#writes === 0) {
      this.#started = 0;
      this.#enclosed.reset();
    } else {
      while (!client.isClosed && !orderedOpcodes.has(this.#requests[0]!.opcode)) this.#serveRead();
    }
  };

  #serveRead(): void {
    const request = this.#requests[0]!;
    const { xid, opcode } = request;
    const read = reads.get(opcode) ?? unimplemented;
    const { output } = this.#socket;
    if (opcode === opcodes.setWatches || opcode === opcodes.setWatches2) {
      // Its events precede the reply, which has no body.
      const code = read(this.#context, bodyOf(request), output);
      this.#endReply(this.#beginReply(xid), code);
    } else {
      const start = this.#beginReply(xid);
      const code = read(this.#context, bodyOf(request), output);
      if (!this.#client.isClosed) this.#endReply(start, code);
    }
    this.#removeFirst();
  }

  #startBarrier(request: Request): void {
    const body = bodyOf(request);
    this.#started = 1;
    if (request.opcode === opcodes.auth) this.authentication.auth(body, this.#finishBarrier);
    else if (request.opcode === opcodes.sasl) this.authentication.sasl(body, this.#finishBarrier);
    else void this.#readChanges(body);
  }

  /** Replies to a step of authentication. A failure ends the connection. */
  readonly #finishBarrier = (code: Code, token?: Uint8Array): void => {
    if (this.#client.isClosed) return;
    const { xid, opcode } = this.#requests[0]!;
    const start = this.#beginReply(xid, code);
    const { output } = this.#socket;
    // Java's client reads a token also after a failure, and takes its absence for a lost connection.
    if (opcode === opcodes.sasl) token ? output.buffer(token) : output.blob(null);
    output.endSized(start);
    this.#removeFirst();
    if (code !== codes.ok) this.#client.end();
  };

  async #readChanges(request: JuteReader): Promise<void> {
    const [client, { history, limitLog }] = [this.#client, this.#port];
    const [path, isRecursive] = [request.text(), request.bool()];
    const from = { zxid: Math.max(1, request.long()), index: Math.max(0, request.int()) };
    const query = { path, isRecursive, from, identities: client.identities };
    const isValid = request.isValid && Number.isSafeInteger(from.zxid);
    const page = await (isValid ? history.read(client.session, query) : codes.malformed);
    if (client.isClosed) return;
    if (page === codes.throttled) limitLog.report('replays', client);
    if (typeof page === 'number') this.#answer(page);
    else this.#answer(codes.ok, (reply) => reply.raw(page));
  }

  /** Replies to the first request. */
  #answer(code: Code, writeBody?: (reply: JuteWriter) => void): void {
    const start = this.#beginReply(this.#requests[0]!.xid);
    writeBody?.(this.#socket.output);
    this.#endReply(start, code);
    this.#removeFirst();
  }

  #beginReply(xid: number, code: Code = codes.ok): number {
    const { output } = this.#socket;
    const start = output.beginSized();
    output.int(xid).long(this.#port.state.zxid).int(code);
    return start;
  }

  #endReply(start: number, code: Code): void {
    const { output } = this.#socket;
    if (code !== codes.ok)
      output.intAt(start + replyHeaderBytes - 4, code).length = start + replyHeaderBytes;
    output.endSized(start);
  }

  #removeFirst(): void {
    if (this.#client.isClosed) return;
    const { heldBytes, receivedAtMs } = this.#requests.shift()!;
    this.#bytes -= heldBytes;
    this.#started = Math.max(0, this.#started - 1);
    this.#client.onAnswered(receivedAtMs);
  }

  /** Nothing more is answered. Writes that were sent may still take effect. */
  close(): void {
    this.#requests = [];
    this.#bytes = 0;
    this.#enclosed.reset();
    this.#port.follower.sequencer.cancel(this.lane);
  }
}
