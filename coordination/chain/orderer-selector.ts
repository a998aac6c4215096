/**
 * Follows the chain at one orderer, and submits envelopes to it. No orderer is trusted: one that fails,
 * sends an invalid block, or lets an envelope wait is left, and the scheduler chooses the next one.
 */

import { messageOf } from '../../base/attempt.ts';
import { Scheduler } from '../../client/light/scheduler.ts';
import type { Source } from '../../client/light/source.ts';
import { systemRuntime } from '../../client/transport/system-runtime.ts';
import type { NodeConnection } from '../connection/node-connection.ts';
import { escapeControls, type Log } from './log.ts';

export type OrdererConnection = Pick<
  NodeConnection,
  'url' | 'submit' | 'follow' | 'blocks' | 'state' | 'close'
> &
  Pick<Source, 'claim' | 'configs' | 'hashOf' | 'lastConfigAt'>;

/** Why a block was not applied. */
export type Refusal = {
  readonly kind: 'invalid' | 'other chain' | 'unconfirmed';
  readonly why: string;
};

type ChainPort = {
  /** Number of the next block. */
  height(): number;
  append(block: Uint8Array): Refusal | undefined;
  /** An orderer was left for the next one. */
  onLeft(): void;
  /** True if a correct orderer is known to have the next block. */
  isNextBlockAvailable(): boolean;
};

/** Time for an envelope to appear in a block. It doubles: all orderers may be slow. */
const timeoutMs = { first: 300, max: 3_000, slowLinkMax: 120_000 } as const;
/** While all orderers fail, one is tried in each such time. */
const retryPauseMs = 100;
/** A reason may be the text of a Byzantine orderer. */
const reasonLengthMax = 300;

/** The time at one orderer. `leave` ends it. */
type Visit = {
  readonly orderer: OrdererConnection;
  leave(reason: string, isRoutine?: boolean): void;
};

export class OrdererSelector {
  /** Why the last orderer was left. */
  lastFailure = '';
  /** Number of orderers that were left because of an invalid block. */
  invalidBlocks = 0;
  readonly #orderers: readonly OrdererConnection[];
  readonly #port: ChainPort;
  readonly #log: Log;
  /** Blocks of another chain. They count as invalid only once the own chain goes on: until then they may show a restore. */
  #doubtfulBlocks = 0;
  /** Changes since an envelope was last confirmed. */
  #failures = 0;
  #timeoutMs: number = timeoutMs.first;
  #envelope: Uint8Array | undefined;
  #visit: Visit | undefined;
  readonly #closed = new AbortController();
  /** The height when the envelope was last sent. */
  #sentAtHeight = 0;
  /** Starts again with each submission, and may find no envelope: a timer for each would cost more. */
  #envelopeTimer: NodeJS.Timeout | undefined;
  #loggedAtMs = Number.NEGATIVE_INFINITY;
  /** How many orderers were left at this height. */
  #left = { height: 0, count: 0 };

  constructor(orderers: readonly OrdererConnection[], port: ChainPort, log: Log) {
    this.#orderers = orderers;
    this.#port = port;
    this.#log = log;
  }

  get orderer(): OrdererConnection | undefined {
    return this.#visit?.orderer;
  }

  /** True if each orderer was asked for the next block, and none has sent it. */
  get isStuck(): boolean {
    const { height, count } = this.#left;
    return height === this.#port.height() && count >= this.#orderers.length;
  }

  start(): void {
    const pauseMs = retryPauseMs * this.#orderers.length;
    new Scheduler<OrdererConnection>(systemRuntime)
      .ask({
        sources: this.#orderers,
        attempt: ({ source }) => this.#follow(source),
        isExclusive: true,
        retryMs: () => Infinity,
        assess: () => ({ pauseMs, isFault: true }),
        signal: this.#closed.signal,
      })
      .catch(() => {}); // It ends only by `close`.
  }

  /** Rejects when the orderer is left. */
  #follow(orderer: OrdererConnection): Promise<never> {
    return new Promise((_, reject) => {
      let stopFollowing: (() => void) | undefined;
      const leave: Visit['leave'] = (reason, isRoutine = false) => {
        if (this.#visit !== visit) return;
        this.#visit = undefined;
        this.#stopEnvelopeTimer();
        stopFollowing?.();
        if (!this.#closed.signal.aborted) this.#onLeft(orderer, reason, isRoutine);
        reject(new Error(reason));
      };
      const visit = { orderer, leave };
      this.#visit = visit;
      stopFollowing = orderer.follow(this.#port.height(), {
        onBlock: (block) => this.#onBlock(visit, block),
        onEnd: (error) => leave(messageOf(error)),
      });
      this.#send();
    });
  }

  #onBlock(visit: Visit, block: Uint8Array): void {
    const refusal = this.#port.append(block);
    if (refusal === undefined) {
      this.invalidBlocks += this.#doubtfulBlocks;
      this.#doubtfulBlocks = 0;
      return;
    }
    if (refusal.kind === 'invalid') this.invalidBlocks++;
    if (refusal.kind === 'other chain') this.#doubtfulBlocks++;
    visit.leave(refusal.why, refusal.kind === 'unconfirmed');
  }

  /** Submits the envelope, again and again, until `confirm` is called. */
  submit(envelope: Uint8Array): void {
    this.#envelope = envelope;
    this.#send();
  }

  /** A verified block has the envelope. */
  confirm(): void {
    this.#envelope = undefined;
    this.#failures = 0;
    if (this.#timeoutMs !== timeoutMs.first) this.#stopEnvelopeTimer();
    this.#timeoutMs = timeoutMs.first;
  }

  #send(): void {
    const [visit, envelope] = [this.#visit, this.#envelope];
    if (visit === undefined || envelope === undefined) return;
    visit.orderer.submit(envelope).catch((error) => {
      if (envelope === this.#envelope) visit.leave(messageOf(error));
    });
    this.#sentAtHeight = this.#port.height();
    this.#envelopeTimer =
      this.#envelopeTimer?.refresh() ?? setTimeout(() => this.#onTimeout(), this.#timeoutMs);
  }

  #onTimeout(): void {
    if (this.#envelope === undefined) return;
    const why = `a transaction is in no block after ${this.#timeoutMs} ms`;
    // Leaving an orderer drops the block that is under way, so a large one would never arrive over a slow link.
    const isLinkSlow = this.isStuck && this.#port.isNextBlockAvailable();
    const limitMs = isLinkSlow ? timeoutMs.slowLinkMax : timeoutMs.max;
    this.#timeoutMs = Math.min(limitMs, 2 * this.#timeoutMs);
    // Also if blocks arrive: a Byzantine orderer could send old ones slowly for ever.
    const hasProgressed = this.#port.height() > this.#sentAtHeight;
    this.#visit?.leave(why, hasProgressed);
  }

  #stopEnvelopeTimer(): void {
    clearTimeout(this.#envelopeTimer);
    this.#envelopeTimer = undefined;
  }

  /** `isRoutine`: the reason is not worth a warning. */
  #onLeft({ url }: OrdererConnection, reason: string, isRoutine: boolean): void {
    const height = this.#port.height();
    this.#left = { height, count: this.#left.height === height ? this.#left.count + 1 : 1 };
    const why = escapeControls(reason.slice(0, reasonLengthMax));
    this.lastFailure = `${url}: ${why}`;
    const now = performance.now();
    const hasTriedAll = ++this.#failures >= this.#orderers.length;
    if (!isRoutine && (!hasTriedAll || now - this.#loggedAtMs > 10_000)) {
      this.#loggedAtMs = now;
      this.#log({ level: 'warn', message: 'orderer left for the next one', orderer: url, why });
    }
    this.#port.onLeft();
  }

  close(): void {
    this.#closed.abort();
    this.#visit?.leave('the gateway has stopped');
    for (const orderer of this.#orderers) orderer.close();
  }
}
