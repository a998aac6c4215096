/**
 * Follows the chain at one orderer, and submits envelopes to it. No orderer is trusted: one that fails,
 * sends an invalid block, or lets an envelope wait is left for the next one.
 */

import type { NodeConnection } from '../../client/node-connection.ts';
import { type FaultModel, faultModelOf } from '../../ledger/fault-model.ts';
import { describeError, escapeControls, type Log } from './log.ts';

export type OrdererConnection = Pick<
  NodeConnection,
  'url' | 'submit' | 'follow' | 'blocks' | 'state' | 'close'
>;

export type ChainPort = {
  /** Number of the next block. */
  height(): number;
  /** The one in force for the next block. */
  faultModel(): FaultModel;
  /** True if the block has the next number, but its previous hash is not that of the newest applied block. */
  isOfOtherChain(block: Uint8Array): boolean;
  /** Returns why the block is invalid, if it is. */
  append(block: Uint8Array): string | undefined;
  /** An orderer was left for the next one. */
  onLeft(orderer: OrdererConnection): void;
};

/** Why an orderer is left. `catching-up` is routine, and not worth a warning. */
type Cause = 'fault' | 'pruned' | 'catching-up';

/** Time for an envelope to appear in a block. It doubles: all orderers may be slow. */
const timeoutMs = { first: 300, max: 3_000 } as const;
/** Pause before an orderer is tried again that has just failed. */
const retryPauseMs = 100;
/** A reason may be the text of a Byzantine orderer. */
const reasonLengthMax = 300;

/** True for an orderer's answer that it has deleted the requested block. */
export const isPruned = (error: unknown): boolean =>
  error instanceof Error && 'code' in error && error.code === 'pruned';

/**
 * How many of these orderers may be Byzantine. A gateway may have been given only some of the channel's
 * orderers, and the faulty ones may be among those. The result is below their number, so that all of them suffice.
 */
export function liarsAmong({ length }: readonly unknown[], { name, b }: FaultModel): number {
  return Math.min(length - 1, Math.max(b, faultModelOf(name, length).b));
}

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
  /** The orderers that were left at this height, each with the cause. */
  #left = { height: 0, causes: new Map<OrdererConnection, Cause>() };

  constructor(orderers: readonly OrdererConnection[], port: ChainPort, log: Log) {
    this.#orderers = orderers;
    this.#port = port;
    this.#log = log;
  }

  get orderer(): OrdererConnection {
    return this.#orderers[this.#attempt % this.#orderers.length]!;
  }

  /** How many of the orderers may be Byzantine. */
  get liarsMax(): number {
    return liarsAmong(this.#orderers, this.#port.faultModel());
  }

  /**
   * True if no orderer has sent the next block, and more than may be Byzantine have said that they
   * have pruned it.
   */
  get isNextBlockPruned(): boolean {
    const { length } = this.#orderers;
    const { height, causes } = this.#left;
    if (height !== this.#port.height() || causes.size < length) return false;
    const prunedCount = [...causes.values()].filter((cause) => cause === 'pruned').length;
    return prunedCount > this.liarsMax;
  }

  start(): void {
    const attempt = this.#attempt;
    this.#stopFollowing = this.orderer.follow(this.#port.height(), {
      onBlock: (block) => this.#onBlock(attempt, block),
      onEnd: (error) =>
        this.#leave(attempt, describeError(error), isPruned(error) ? 'pruned' : 'fault'),
    });
    this.#send();
  }

  #onBlock(attempt: number, block: Uint8Array): void {
    const why = this.#port.append(block);
    if (why === undefined) {
      this.invalidBlocks += this.#doubtfulBlocks;
      this.#doubtfulBlocks = 0;
    } else if (this.#port.isOfOtherChain(block)) {
      this.#doubtfulBlocks++;
      this.#leave(attempt, `its block ${this.#port.height()} continues another chain`);
    } else {
      this.invalidBlocks++;
      this.#leave(attempt, `invalid block: ${why}`);
    }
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
      if (envelope === this.#envelope) this.#leave(attempt, describeError(error));
    });
    this.#sentAtHeight = this.#port.height();
    this.#envelopeTimer =
      this.#envelopeTimer?.refresh() ?? setTimeout(() => this.#onTimeout(), this.#timeoutMs);
  }

  #onTimeout(): void {
    if (this.#envelope === undefined) return;
    const why = `a transaction is in no block after ${this.#timeoutMs} ms`;
    this.#timeoutMs = Math.min(timeoutMs.max, 2 * this.#timeoutMs);
    // Also if blocks arrive: a Byzantine orderer could send old ones slowly for ever.
    const hasProgressed = this.#port.height() > this.#sentAtHeight;
    this.#leave(this.#attempt, why, hasProgressed ? 'catching-up' : 'fault');
  }

  #stopEnvelopeTimer(): void {
    clearTimeout(this.#envelopeTimer);
    this.#envelopeTimer = undefined;
  }

  #leave(attempt: number, reason: string, cause: Cause = 'fault'): void {
    if (attempt !== this.#attempt) return;
    const { orderer } = this;
    const { url } = orderer;
    const height = this.#port.height();
    if (this.#left.height !== height) this.#left = { height, causes: new Map() };
    // An orderer that has pruned a block does not get it back, whatever else fails later.
    if (this.#left.causes.get(this.orderer) !== 'pruned')
      this.#left.causes.set(this.orderer, cause);
    this.#stop();
    const why = escapeControls(reason.slice(0, reasonLengthMax));
    this.lastFailure = `${url}: ${why}`;
    const now = performance.now();
    const hasTriedAll = ++this.#failures >= this.#orderers.length;
    if (cause !== 'catching-up' && (!hasTriedAll || now - this.#loggedAtMs > 10_000)) {
      this.#loggedAtMs = now;
      this.#log({ level: 'warn', message: 'orderer left for the next one', orderer: url, why });
    }
    this.#port.onLeft(orderer);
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
