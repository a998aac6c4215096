/**
 * Handles the two cases in which no orderer can send the next block of a follower. It prepares the folder of
 * snapshots, and the owner of the follower then opens a new one.
 *
 * - If the orderers were restored from a backup, the follower has applied blocks that the chain no longer
 *   has. The snapshots with such blocks are set aside.
 * - If the orderers have pruned the block, a later snapshot is fetched from the chain.
 */
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { AppliedChain } from './applied-chain.ts';
import { type ChainOutline, fetchOutline, findFork, findWitnessedChain } from './chain-outline.ts';
import { fetchSnapshot } from './fetch-snapshot.ts';
import { describeError, escapeControls, type Log } from './log.ts';
import type { OrdererConnection, OrdererSelector } from './orderer-selector.ts';
import { RemoteChain } from './remote-chain.ts';
import type { Credentials } from './snapshot-file.ts';
import { lastStopName, type Snapshots, saveSnapshot } from './snapshots.ts';

export type RecoveryPort = Reopening & {
  readonly credentials: Credentials;
  readonly orderers: readonly OrdererConnection[];
  readonly snapshotFolder?: string | undefined;
  readonly appliedChain: AppliedChain;
  readonly selector: OrdererSelector;
  readonly snapshots: Snapshots;
  readonly log: Log;
};

/** The options that a follower passes on to the next one. */
export type Reopening = {
  /** The block with which a restored chain continues, if an earlier follower was ahead of it. */
  readonly restoredAt?: number | undefined;
  /** A chain that a correct orderer has. Without it, one orderer could lead each new follower into an abandoned one. */
  readonly witnessedChain?: ChainOutline | undefined;
};

/** The least pause before an orderer is asked for its chain again, and before a step is repeated. */
const pauseMsMin = 2_000;

export class Recovery {
  /** Resolves when a new follower would get further than this one. */
  readonly prepared: Promise<Reopening>;
  readonly #port: RecoveryPort;
  readonly #closed = new AbortController();
  /** The orderers that are being asked for their chain, or were asked within `pauseMsMin`. */
  readonly #asked = new Set<OrdererConnection>();
  /** The chains that differ from the own one, by the orderers that have them. */
  readonly #otherChains = new Map<OrdererConnection, ChainOutline>();
  #onPrepared!: (reopening: Reopening) => void;
  /** The first own block that the orderers' chain lacks. */
  #fork: number | undefined;
  #isChangingChain = false;
  #isFetching = false;
  /** Why the last attempt has failed. */
  #failure: string | undefined;

  constructor(port: RecoveryPort) {
    this.#port = port;
    setMaxListeners(0, this.#closed.signal);
    this.prepared = new Promise((resolve) => {
      this.#onPrepared = resolve;
    });
  }

  /** Why the follower cannot go on, and what happens next; undefined if it can. */
  get obstacle(): string | undefined {
    const { appliedChain, selector } = this.#port;
    const { height } = appliedChain.head;
    if (this.#fork !== undefined) {
      const next = this.#failure ?? 'The tree is built again without them';
      return `the orderers were restored from a backup, and their chain lacks the blocks ${this.#fork} to ${height - 1} that were applied here. ${next}`;
    }
    if (!selector.isNextBlockPruned) return undefined;
    if (this.#failure === undefined)
      return `the orderers have pruned block ${height}, and a later snapshot is being fetched from them`;
    return (
      `the orderers have pruned block ${height}, and ${this.#failure}. ` +
      'Start or upgrade a gateway that still has the tree, which writes a snapshot into the chain; ' +
      'or install a copy of its newest snapshot with `verbatim coordination snapshot <file>`, and start again; ' +
      'or name an orderer that has all blocks in VERBATIM_API. ' +
      `If none of these exists, install ${lastStopName} of the gateway that ran last, with --accept-loss`
    );
  }

  /** True if there is an obstacle, and an attempt to remove it has failed. The attempts go on. */
  get hasFailed(): boolean {
    return this.#failure !== undefined && this.obstacle !== undefined;
  }

  /** Call when the selector has left an orderer. */
  onLeft(orderer: OrdererConnection): void {
    void this.#compareChains(orderer, true);
    if (this.#port.selector.isNextBlockPruned && !this.#isFetching)
      void this.#fetchUntilInstalled();
  }

  /** The chain that the follower is on, including the part that it has yet to apply. */
  get #ownChain(): ChainOutline {
    const { appliedChain, witnessedChain = appliedChain } = this.#port;
    return witnessedChain.head.height > appliedChain.head.height ? witnessedChain : appliedChain;
  }

  async #compareChains(orderer: OrdererConnection, isLeft: boolean): Promise<void> {
    const { credentials, orderers, selector } = this.#port;
    const { crypto } = credentials;
    if (this.#asked.has(orderer)) return;
    this.#asked.add(orderer);
    const outline = await fetchOutline(orderer, credentials, this.#closed.signal).catch(() => {});
    if (this.#closed.signal.aborted || this.#isChangingChain) return;
    const isOther =
      outline !== undefined && findFork(crypto, this.#ownChain, outline) !== undefined;
    if (isOther) this.#otherChains.set(orderer, outline);
    else this.#otherChains.delete(orderer);
    const current = findWitnessedChain(crypto, [...this.#otherChains.values()], selector.liarsMax);
    if (current !== undefined) return this.#changeChain(current);
    // The others are asked at once: an orderer with a shorter chain keeps the stream open without an error.
    if (isOther && isLeft) for (const other of orderers) void this.#compareChains(other, false);
    if (await this.#pause(pauseMsMin)) this.#asked.delete(orderer);
  }

  async #changeChain(current: ChainOutline): Promise<void> {
    const { appliedChain, credentials, selector, snapshots, log } = this.#port;
    if (this.#isChangingChain) return;
    this.#isChangingChain = true;
    const forkOf = (chain: ChainOutline) => findFork(credentials.crypto, chain, current);
    const reopening = { restoredAt: forkOf(this.#ownChain), witnessedChain: current };
    this.#fork = forkOf(appliedChain);
    this.#failure = undefined;
    selector.close();
    if (this.#fork !== undefined)
      log({ level: 'error', message: 'chain was restored', block: this.#fork, why: this.obstacle });
    await snapshots.close();
    do {
      try {
        await snapshots.setAside((snapshot) => forkOf(snapshot) !== undefined);
        return this.#onPrepared(reopening);
      } catch (error) {
        this.#fail(`The snapshots that have them cannot be set aside: ${describeError(error)}`);
      }
    } while (await this.#pause(pauseMsMin));
  }

  async #fetchUntilInstalled(): Promise<void> {
    const { selector, log } = this.#port;
    const isNeeded = (): boolean => selector.isNextBlockPruned && !this.#isChangingChain;
    this.#isFetching = true;
    log({ level: 'info', message: 'fetching a snapshot', why: this.obstacle });
    while (isNeeded()) {
      const startMs = performance.now();
      const result = await this.#installSnapshot().catch((error) => {
        const why = escapeControls(describeError(error).slice(0, 400));
        return `no snapshot could be fetched from them (${why})`;
      });
      if (this.#closed.signal.aborted || !isNeeded()) break;
      if (typeof result !== 'string') return this.#onPrepared({ witnessedChain: result });
      this.#fail(result);
      // The pause is as long as the search, so that a gateway spends at most half of its time on searches.
      if (!(await this.#pause(Math.max(pauseMsMin, performance.now() - startMs)))) return;
    }
    this.#isFetching = false;
    if (!this.#isChangingChain) this.#failure = undefined;
  }

  /** Resolves to the chain of the installed snapshot, or to the reason why there is none. */
  async #installSnapshot(): Promise<ChainOutline | string> {
    const { appliedChain, credentials, orderers, selector, snapshotFolder, log } = this.#port;
    if (snapshotFolder === undefined) return 'there is no folder for a snapshot';
    const [{ liarsMax }, { signal }] = [selector, this.#closed];
    const chain = await RemoteChain.open({ credentials, orderers, liarsMax, signal });
    if (findFork(credentials.crypto, this.#ownChain, chain.outline) !== undefined) {
      await this.#changeChain(chain.outline);
      return 'their chain is another one';
    }
    const { height } = appliedChain.head;
    const fetched = await fetchSnapshot(chain, { credentials, snapshotFolder }, height);
    if (fetched === undefined) return 'their other blocks have no snapshot';
    const saved = await saveSnapshot(snapshotFolder, fetched, credentials);
    log({ level: 'info', message: 'snapshot fetched from the chain', ...saved });
    return chain.outline;
  }

  #fail(failure: string): void {
    const isNew = this.#failure === undefined;
    this.#failure = failure;
    if (isNew) this.#port.log({ level: 'error', message: 'tree not served', why: this.obstacle });
  }

  /** Resolves to false if the follower is closed. */
  #pause(ms: number): Promise<boolean> {
    return sleep(ms, true, { signal: this.#closed.signal }).catch(() => false);
  }

  close(): void {
    this.#closed.abort();
  }
}
