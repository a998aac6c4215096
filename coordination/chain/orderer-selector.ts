/**
 * Follows the chain at one orderer, and submits envelopes to it. No orderer is trusted: one that fails,
 * sends an invalid block, or lets an envelope wait is left for the next one.
 */

import { messageOf } from '../../base/attempt.ts';
import type { Source } from '../../client/light/source.ts';
import type { NodeConnection } from '../../client/node-connection.ts';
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

export type ChainPort = {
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
/** Pause before an orderer is tried again that has just failed. */
const retryPauseMs = 100;
/** A reason may be the text of a Byzantine orderer. */
const reasonLengthMax = 300;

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
  /** Counts the changes of the orderer. Events of an earlier attempt are ignored. */
  #attempt = 0;
  /** Changes since an envelope was last confirmed. */
  #failures = 0;
  #timeoutMs: number = timeoutMs.first;
  #envelope: Uint8Array | undefined;
  #stopFollowing: (() => void) | undefined;
  /** The height when the envelope was last sent. */
  #sentAtHeight = 0;
  /** Starts again with each submission, and may find no envelope: a timer for each would cost more. */
  #envelopeTimer: NodeJS.Timeout | undefined;
  #restartTimer: NodeJS.Timeout | undefined;
  #loggedAtMs = Number.NEGATIVE_INFINITY;
  /** How many orderers were left at this height. */
  #left = { height: 0, count: 0 };

  constructor(orderers: readonly OrdererConnection[], port: ChainPort, log: Log) {
    this.#orderers = orderers;
    this.#port = port;
    this.#log = log;
  }

  get orderer(): OrdererConnection {
    return this.#orderers[this.#attempt % this.#orderers.length]!;
  }

  /** True if each orderer was asked for the next block, and none has sent it. */
  get isStuck(): boolean {
    const { height, count } = this.#left;
    return height === this.#port.height() && count >= this.#orderers.length;
  }

  start(): void {
    const attempt = this.#attempt;
    this.#stopFollowing = this.orderer.follow(this.#port.height(), {
      onBlock: (block) => this.#onBlock(attempt, block),
      onEnd: (error) => this.#leave(attempt, messageOf(error)),
    });
    this.#send();
  }

  #onBlock(attempt: number, block: Uint8Array): void {
    const refusal = this.#port.append(block);
    if (refusal === undefined) {
      this.invalidBlocks += this.#doubtfulBlocks;
      this.#doubtfulBlocks = 0;
      return;
    }
    if (refusal.kind === 'invalid') this.invalidBlocks++;
    if (refusal.kind === 'other chain') this.#doubtfulBlocks++;
    this.#leave(attempt, refusal.why, refusal.kind === 'unconfirmed');
  }

  /** Submits the envelope, again and again, until `confirm` is called. */
  submit(envelope: Uint8Array): void {
    this.#envelope = envelope;
    if (this.#stopFollowing !== undefined) this.#send();
  }

  /** A verified block has the envelope. */
  confirm(): void {
    this.#envelope = undefined;
    this.#failures = 0;
    if (this.#timeoutMs !== timeoutMs.first) this.#stopEnvelopeTimer();
    this.#timeoutMs = timeoutMs.first;
  }

  #send(): void {
    const [attempt, envelope] = [this.#attempt, this.#envelope];
    if (envelope === undefined) return;
    this.orderer.submit(envelope).catch((error) => {
      if (envelope === this.#envelope) this.#leave(attempt, messageOf(error));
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
    this.#leave(this.#attempt, why, hasProgressed);
  }

  #stopEnvelopeTimer(): void {
    clearTimeout(this.#envelopeTimer);
    this.#envelopeTimer = undefined;
  }

  /** `isRoutine`: the reason is not worth a warning. */
  #leave(attempt: number, reason: string, isRoutine = false): void {
    if (attempt !== this.#attempt) return;
    const { url } = this.orderer;
    const height = this.#port.height();
    this.#left = { height, count: this.#left.height === height ? this.#left.count + 1 : 1 };
    this.#stop();
    const why = escapeControls(reason.slice(0, reasonLengthMax));
    this.lastFailure = `${url}: ${why}`;
    const now = performance.now();
    const hasTriedAll = ++this.#failures >= this.#orderers.length;
    if (!isRoutine && (!hasTriedAll || now - this.#loggedAtMs > 10_000)) {
      this.#loggedAtMs = now;
      this.#log({ level: 'warn', message: 'orderer left for the next one', orderer: url, why });
    }
    this.#port.onLeft();
    this.#restartTimer = setTimeout(() => this.start(), hasTriedAll ? retryPauseMs : 0);
  }

  #stop(): void {
    this.#attempt++;
    this.#stopEnvelopeTimer();
    clearTimeout(this.#restartTimer);
    this.#stopFollowing?.();
    this.#stopFollowing = undefined;
  }

  close(): void {
    this.#stop();
    for (const orderer of this.#orderers) orderer.close();
  }
}
