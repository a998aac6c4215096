/**
 * Collects the operations of a gateway in bundles, and hands each its result. The next bundle is
 * submitted when the last one is certified, because two in flight could be reordered. All operations that
 * arrive meanwhile share the next signature and block, and one that just misses a bundle waits for two.
 */
import { randomInt } from 'node:crypto';
import { bundleHeaderBytes, writeBundleHeader } from '../../ledger/coordination/bundle.ts';
import { JuteWriter } from '../../ledger/coordination/jute.ts';
import type { BundleVerdict } from '../state/apply.ts';
import type { Result } from '../state/execute.ts';
import {
  gatewayNumbers,
  type Operation,
  operationHeaderBytes,
  writeOperation,
} from '../state/operations.ts';

type OnResult = (result: Result) => void;
type Submitted = { readonly operation: Operation; readonly onResult: OnResult };

/** Operations that keep their order, such as those of one client. Lanes are served in turn. */
export type Lane = Submitted[];

type SequencerPort = {
  /** Number of blocks that were applied. */
  height(): number;
  /** Size of the operations that fit into an envelope. */
  bytesMax(): number;
  /** Signs a copy of the bundle, and submits it until `confirm` is called. */
  submit(bundle: Uint8Array): void;
  confirm(): void;
  /** The results of a bundle were delivered. `latencyMs`: since it was sent. */
  onConfirmed(latencyMs: number): void;
};

type SentBundle = {
  /** For each operation; undefined for a piece before the last. */
  readonly callbacks: readonly (OnResult | undefined)[];
  readonly sentAtMs: number;
};

/** Larger bundles would save little, and keep other clients waiting. */
const bundleBytesPreferred = 1 << 18;
/**
 * How long the next bundle waits for the clients that the last one has answered. Writing a reply and
 * reading the next request takes time for each client that writes again at once.
 */
const lingerMs = { min: 2, perRepeatedLane: 0.04, max: 10 } as const;

export class Sequencer {
  readonly gateway = randomInt(gatewayNumbers.first, gatewayNumbers.end);
  /** Number of bundles that had no operations. */
  heartbeats = 0;
  /** When the last confirmed bundle was sent: the gateway was alive for all others after this time. */
  confirmedAtMs = Number.NEGATIVE_INFINITY;
  readonly #port: SequencerPort;
  /**
   * Lanes with operations. Each bundle gets a new set: one that has lived long makes a table in V8's old
   * generation whenever it grows or shrinks, which only a full garbage collection frees.
   */
  #lanes = new Set<Lane>();
  /** What is left of an operation that is too large for one bundle. */
  #large: { rest: Uint8Array; readonly onResult: OnResult } | undefined;
  #number = 0;
  #sent: SentBundle | undefined;
  /** The bytes of the last bundle. The next one overwrites them, because new memory is not in the cache. */
  readonly #writer = new JuteWriter(bundleHeaderBytes);
  /** Number of results that the sent bundle has got; undefined before its block. */
  #results: number | undefined;
  #isHeartbeatDue = false;
  #isScheduled = false;
  /** True if the last bundle had at most one operation, and none has had to wait for it. */
  #isQuiet = false;
  /** Number of lanes in the last bundle, and of those that have had to wait for it. */
  #expectedLanes = 0;
  /** The lanes of the last bundle, and the number of them that were also in the one before. */
  #lastLanes = new Set<Lane>();
  #repeatedLanes = 0;
  #lingerTimer: NodeJS.Timeout | undefined;

  constructor(port: SequencerPort) {
    this.#port = port;
  }

  /** True once a bundle is confirmed: all blocks before it have then been applied. */
  get hasCaughtUp(): boolean {
    return this.confirmedAtMs > 0;
  }

  /** How long the bundle under way has waited; 0 if there is none. */
  get waitingMs(): number {
    return this.#sent === undefined ? 0 : performance.now() - this.#sent.sentAtMs;
  }

  submit(lane: Lane, operation: Operation, onResult: OnResult): void {
    lane.push({ operation, onResult });
    this.#lanes.add(lane);
    this.#schedule();
  }

  /** Drops the operations of the lane that were not sent yet. */
  cancel(lane: Lane): void {
    lane.length = 0;
    this.#lanes.delete(lane);
  }

  /** Sends a bundle even without operations, unless one is under way. */
  heartbeat(): void {
    if (this.#sent !== undefined) return;
    this.#isHeartbeatDue = true;
    this.#schedule();
  }

  get #hasWork(): boolean {
    return this.#lanes.size > 0 || this.#large !== undefined || this.#isHeartbeatDue;
  }

  /**
   * Sends at the end of this turn of the event loop, with all that other sockets bring in it. A quiet
   * gateway does not wait for these.
   */
  #schedule(): void {
    if (this.#sent !== undefined || this.#isScheduled || !this.#hasWork) return;
    if (this.#lingerTimer !== undefined && this.#lanes.size < this.#expectedLanes) return;
    this.#isScheduled = true;
    if (this.#isQuiet) process.nextTick(this.#sendNext);
    else setImmediate(this.#sendNext);
  }

  readonly #sendNext = (): void => {
    this.#isScheduled = false;
    this.#stopLingering();
    if (!this.#hasWork) return;
    this.#isHeartbeatDue = false;
    this.#expectedLanes = this.#lanes.size;
    this.#countRepeatedLanes();
    const writer = this.#writer;
    writer.length = bundleHeaderBytes;
    const callbacks: (OnResult | undefined)[] = [];
    const bytesMax = bundleHeaderBytes + this.#port.bytesMax();
    if (this.#large === undefined) this.#takeOperations(writer, callbacks, bytesMax);
    if (this.#large !== undefined) this.#takePiece(this.#large, writer, callbacks, bytesMax);
    if (callbacks.length === 0) this.heartbeats++;
    this.#send({ callbacks, sentAtMs: performance.now() });
  };

  #countRepeatedLanes(): void {
    this.#repeatedLanes = 0;
    for (const lane of this.#lanes) if (this.#lastLanes.has(lane)) this.#repeatedLanes++;
    this.#lastLanes = new Set(this.#lanes);
  }

  #takeOperations(writer: JuteWriter, callbacks: unknown[], bytesMax: number): void {
    const queue = [...this.#lanes];
    let taken = 0;
    while (taken < queue.length && writer.length < bundleBytesPreferred) {
      const lane = queue[taken]!;
      const { operation, onResult } = lane[0]!;
      const start = writer.length;
      const isTooLong = writeOperation(writer, operation).length > bytesMax;
      // Snapshots are read without the state that joins split operations. It begins the next bundle.
      if (isTooLong && operation.kind === 'snapshotPiece' && start > bundleHeaderBytes) {
        writer.length = start;
        break;
      }
      taken++;
      lane.shift();
      if (lane.length > 0) queue.push(lane);
      if (isTooLong) {
        this.#large = { rest: Buffer.from(writer.finish().subarray(start + 4)), onResult };
        writer.length = start;
        break;
      }
      callbacks.push(onResult);
    }
    this.#lanes = new Set(queue.slice(taken));
  }

  #takePiece(
    large: { rest: Uint8Array; readonly onResult: OnResult },
    writer: JuteWriter,
    callbacks: unknown[],
    bytesMax: number,
  ): void {
    const room = bytesMax - writer.length - operationHeaderBytes;
    if (room <= 0) return;
    const isLast = large.rest.length <= room;
    const bytes = large.rest.subarray(0, room);
    writeOperation(writer, { kind: isLast ? 'lastPiece' : 'piece', session: 0, bytes });
    callbacks.push(isLast ? large.onResult : undefined);
    large.rest = large.rest.subarray(room);
    if (isLast) this.#large = undefined;
  }

  #send(sent: SentBundle): void {
    this.#sent = sent;
    const header = {
      gateway: this.gateway,
      number: ++this.#number,
      height: this.#port.height(),
      clockMs: Date.now(),
    };
    const bundle = this.#writer.finish();
    bundle.set(writeBundleHeader(new JuteWriter(bundleHeaderBytes), header).finish());
    this.#port.submit(bundle);
  }

  /** Call with each result, and with the verdict on each bundle that has the own creator. */
  onEvent(event: BundleVerdict | Result): void {
    const sent = this.#sent;
    if (sent === undefined || event.gateway !== this.gateway) return;
    if (event.kind === 'result') {
      if (this.#results !== undefined) sent.callbacks[this.#results++]?.(event);
    } else if (event.number === this.#number && this.#results === undefined) {
      this.#port.confirm();
      // The state machine may have forgotten this gateway, and then needs a newer height.
      if (!event.isAccepted) this.#send(sent);
      else this.#results = 0;
    }
  }

  /** Call after each block. */
  onBlockEnd(): void {
    const sent = this.#sent;
    if (sent === undefined || this.#results === undefined) return;
    this.#sent = undefined;
    this.#results = undefined;
    this.confirmedAtMs = sent.sentAtMs;
    this.#port.onConfirmed(performance.now() - sent.sentAtMs);
    this.#isQuiet = sent.callbacks.length <= 1 && !this.#hasWork;
    this.#linger();
    this.#schedule();
  }

  /**
   * Clients that wait for each reply would otherwise form two groups, each of which waits for the
   * bundle of the other.
   */
  #linger(): void {
    if (this.#lanes.size === 0 && this.#expectedLanes <= 1) return;
    if (this.#large !== undefined || [...this.#lanes].some(({ length }) => length > 1)) return;
    const { min, perRepeatedLane, max } = lingerMs;
    const waitMs = Math.min(max, min + perRepeatedLane * this.#repeatedLanes);
    this.#expectedLanes += this.#lanes.size;
    this.#lingerTimer = setTimeout(() => {
      this.#stopLingering();
      this.#schedule();
    }, Math.round(waitMs));
  }

  #stopLingering(): void {
    clearTimeout(this.#lingerTimer);
    this.#lingerTimer = undefined;
  }
}
