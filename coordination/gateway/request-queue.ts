/**
 * Serves the requests of one client in their order. Writes are passed on at once, without waiting for
 * earlier ones. A read between two writes is served while the block is applied: after the first has
 * taken effect, and before the second does.
 */
import type { Lane } from '../chain/sequencer.ts';
import type { Result } from '../state/execute.ts';
import type { Operation } from '../state/operations.ts';
import { JuteReader, type JuteWriter } from '../wire/jute.ts';
import { type Code, codes, opcodes } from '../wire/protocol.ts';
import type { ClientSocket } from './client-socket.ts';
import type { History } from './history.ts';
import { readProof } from './identities.ts';
import { type Read, type ReadContext, treeReads } from './reads.ts';
import { watchRequests } from './watch-requests.ts';

export type QueuePort = ReadContext & {
  readonly socket: ClientSocket;
  readonly history: History;
  readonly superDigest: string | undefined;
  submit(lane: Lane, operation: Operation, onResult: (result: Result) => void): void;
  /** True if no further request may be served now. `advance` is called again later. */
  mustWait(): boolean;
  /** A request that arrived at this time was answered. `advance` is called soon. */
  onAnswered(receivedAtMs: number): void;
  /** No request may follow the one that was just answered. */
  onLast(): void;
};

type Request = {
  readonly xid: number;
  readonly opcode: number;
  /** The whole frame. */
  readonly bytes: Buffer;
  readonly receivedAtMs: number;
};

const reads = new Map<number, Read>([...treeReads, ...watchRequests]);
const unimplemented: Read = () => codes.unimplemented;

const orderedOpcodes: ReadonlySet<number> = new Set([
  ...[opcodes.create, opcodes.create2, opcodes.createContainer, opcodes.createTtl],
  ...[opcodes.delete, opcodes.setData, opcodes.setAcl, opcodes.check, opcodes.multi],
  ...[opcodes.add, opcodes.once, opcodes.sync, opcodes.closeSession],
]);

/** These take several steps, and later requests wait for their reply. */
const isBarrier = (opcode: number): boolean =>
  opcode === opcodes.auth || opcode === opcodes.getChanges;

/**
 * These can take long with a short reply. Later writes wait for them, so that they need not be served
 * while a block is applied.
 */
const costlyOpcodes: ReadonlySet<number> = new Set([
  ...[opcodes.getAllChildrenNumber, opcodes.getEphemerals, opcodes.getSessions],
  ...[opcodes.getChildrenPage, opcodes.multiRead],
]);

/** Above these, the client's further requests are not read. */
const queueMax = { requests: 4_096, bytes: 2 << 20 } as const;
export const requestHeaderBytes = 8;
const replyHeaderBytes = 20;

export class RequestQueue {
  /** The operations that the sequencer has not sent yet. */
  readonly lane: Lane = [];
  bytes = 0;
  readonly #port: QueuePort;
  #requests: Request[] = [];
  /** The writes among this many requests were passed on. The first of them is a write or a barrier. */
  #started = 0;
  /** Number of these writes. */
  #writes = 0;
  #isClosed = false;

  constructor(port: QueuePort) {
    this.#port = port;
  }

  get length(): number {
    return this.#requests.length;
  }

  get isFull(): boolean {
    return this.#requests.length >= queueMax.requests || this.bytes >= queueMax.bytes;
  }

  /** `frame` has at least its header. */
  push(frame: Buffer, receivedAtMs: number): void {
    const [xid, opcode] = [frame.readInt32BE(0), frame.readInt32BE(4)];
    if (opcode === opcodes.ping) {
      this.#endReply(this.#beginReply(xid), codes.ok);
      return;
    }
    this.#requests.push({ xid, opcode, bytes: frame, receivedAtMs });
    this.bytes += frame.length;
    this.advance();
  }

  /** Serves and passes on what can be. */
  advance(): void {
    const requests = this.#requests;
    while (this.#started === 0 && requests.length > 0 && !this.#isClosed) {
      const request = requests[0]!;
      if (this.#port.mustWait()) return;
      if (orderedOpcodes.has(request.opcode)) break;
      if (isBarrier(request.opcode)) this.#startBarrier(request);
      else this.#serveRead();
    }
    if (this.#isClosed || isBarrier(requests[0]?.opcode ?? 0)) return;
    for (; this.#started < requests.length; this.#started++) {
      const { opcode, bytes } = requests[this.#started]!;
      if (isBarrier(opcode) || costlyOpcodes.has(opcode)) return;
      if (!orderedOpcodes.has(opcode)) continue;
      this.#writes++;
      const { session } = this.#port.client;
      const operation = { kind: 'request', session, bytes: bytes.subarray(4) } as const;
      this.#port.submit(this.lane, operation, this.#onResult);
    }
  }

  readonly #onResult = ({ code, body }: Result): void => {
    if (this.#isClosed) return;
    const { opcode } = this.#requests[0]!;
    this.#writes--;
    this.#answer(code, (reply) => reply.rawBlob(body));
    const isGone = code === codes.sessionExpired || code === codes.sessionMoved;
    if (opcode === opcodes.closeSession || isGone) this.#port.onLast();
    else if (this.#writes === 0) this.#started = 0;
    else {
      // The next result changes the tree, so that these reads cannot wait for a slow client.
      while (!this.#isClosed && !orderedOpcodes.has(this.#requests[0]!.opcode)) this.#serveRead();
    }
  };

  #serveRead(): void {
    const port = this.#port;
    const { xid, opcode, bytes } = this.#requests[0]!;
    const request = new JuteReader(bytes.subarray(requestHeaderBytes));
    const read = reads.get(opcode) ?? unimplemented;
    if (opcode === opcodes.setWatches || opcode === opcodes.setWatches2) {
      // Its events precede the reply, which has no body.
      const code = read(port, request, port.socket.output);
      this.#endReply(this.#beginReply(xid), code);
    } else {
      const start = this.#beginReply(xid);
      this.#endReply(start, read(port, request, port.socket.output));
    }
    this.#removeFirst();
  }

  #startBarrier({ opcode, bytes }: Request): void {
    const request = new JuteReader(bytes.subarray(requestHeaderBytes));
    this.#started = 1;
    if (opcode === opcodes.auth) this.#authenticate(request);
    else void this.#readChanges(request);
  }

  #authenticate(request: JuteReader): void {
    const { client, superDigest } = this.#port;
    const { session } = client;
    const identities = readProof(request, client.identities, superDigest);
    const finish = (code: Code): void => {
      if (this.#isClosed) return;
      this.#answer(code);
      if (code !== codes.ok) this.#port.onLast();
    };
    if (identities === undefined) finish(codes.authFailed);
    for (const identity of identities ?? []) {
      this.#port.submit(this.lane, { kind: 'authenticate', session, identity }, ({ code }) => {
        if (identity === identities?.at(-1)) finish(code);
      });
    }
  }

  async #readChanges(request: JuteReader): Promise<void> {
    const { client, history } = this.#port;
    const [path, isRecursive] = [request.text(), request.bool()];
    const from = { zxid: Math.max(1, request.long()), index: Math.max(0, request.int()) };
    const query = { path, isRecursive, from, identities: client.identities };
    const isValid = request.isValid && Number.isSafeInteger(from.zxid);
    const page = await (isValid ? history.read(client.session, query) : codes.malformed);
    if (this.#isClosed) return;
    if (typeof page === 'number') this.#answer(page);
    else this.#answer(codes.ok, (reply) => reply.raw(page));
  }

  /** Replies to the first request. */
  #answer(code: Code, writeBody?: (reply: JuteWriter) => void): void {
    const start = this.#beginReply(this.#requests[0]!.xid);
    writeBody?.(this.#port.socket.output);
    this.#endReply(start, code);
    this.#removeFirst();
  }

  #beginReply(xid: number): number {
    const { output } = this.#port.socket;
    const start = output.beginSized();
    output.int(xid).long(this.#port.state.zxid).int(codes.ok);
    return start;
  }

  #endReply(start: number, code: Code): void {
    const { output } = this.#port.socket;
    if (code !== codes.ok)
      output.intAt(start + replyHeaderBytes - 4, code).length = start + replyHeaderBytes;
    output.endSized(start);
  }

  #removeFirst(): void {
    if (this.#isClosed) return;
    const { bytes, receivedAtMs } = this.#requests.shift()!;
    this.bytes -= bytes.length;
    this.#started = Math.max(0, this.#started - 1);
    this.#port.onAnswered(receivedAtMs);
  }

  /** Nothing more is answered. Writes that were sent may still take effect. */
  close(): void {
    this.#isClosed = true;
    this.#requests = [];
    this.bytes = 0;
  }
}
