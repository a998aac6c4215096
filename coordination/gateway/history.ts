/**
 * Serves changes from any point of the past. The newest ones are in memory. For older ones, a second
 * `AppliedChain` applies the blocks again, from the last snapshot before them.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { AppliedChain } from '../chain/applied-chain.ts';
import type { Follower } from '../chain/follower.ts';
import { isPruned, type OrdererConnection } from '../chain/orderer-selector.ts';
import type { Change } from '../state/transaction.ts';
import { JuteWriter } from '../wire/jute.ts';
import { type Code, codes } from '../wire/protocol.ts';
import { ChangeLog, type ChangeQuery } from './change-log.ts';

/** Each has a tree of its own. */
const replaysMax = 2;
const replayIdleMs = 5_000;
/** A replay stops at this many bytes of changes, and after this time, to send a page. */
const replayPage = { bytes: 4 << 20, ms: 1_000 } as const;
const turnMs = 5;
const fetchTimeoutMs = 3_000;

type Replay = {
  /** Undefined until the snapshot is read. */
  position: { readonly appliedChain: AppliedChain; readonly log: ChangeLog } | undefined;
  /** Index of the orderer from which it reads. */
  source: number;
  /** Undefined while a page is made. */
  idleTimer: NodeJS.Timeout | undefined;
};

export class History {
  readonly #follower: Follower;
  readonly #orderers: readonly OrdererConnection[];
  readonly #recentBytes: number;
  readonly #recent: ChangeLog;
  /** By session and query. */
  readonly #replays = new Map<string, Replay>();
  #isClosed = false;

  constructor(follower: Follower, orderers: readonly OrdererConnection[], recentBytes = 16 << 20) {
    this.#follower = follower;
    this.#orderers = orderers;
    this.#recentBytes = recentBytes;
    this.#recent = new ChangeLog(follower.appliedChain.state.zxid);
  }

  add(zxid: number, changes: readonly Change[]): void {
    this.#recent.add(zxid, changes);
    if (this.#recent.bytes > this.#recentBytes) this.#recent.drop(this.#isTooOld);
  }

  readonly #isTooOld = (): boolean => this.#recent.bytes > this.#recentBytes;

  /** The body of the reply: a page of changes, and a flag that is true if no later ones exist. */
  async read(session: number, query: ChangeQuery): Promise<Uint8Array | Code> {
    const reply = new JuteWriter();
    if (query.from.zxid > this.#recent.floor) {
      const { zxid } = this.#follower.appliedChain.state;
      return reply.bool(this.#recent.writePage(query, zxid, reply)).finish();
    }
    const key = `${session} ${query.isRecursive} ${query.path}`;
    const known = this.#replays.get(key);
    const isBusy = known ? known.idleTimer === undefined : this.#replays.size >= replaysMax;
    if (isBusy) return codes.throttled;
    const replay = known ?? { position: undefined, source: 0, idleTimer: undefined };
    clearTimeout(replay.idleTimer);
    replay.idleTimer = undefined;
    this.#replays.set(key, replay);
    const code = await this.#advance(replay, query.from.zxid);
    const { appliedChain, log } = replay.position!;
    const isComplete = log.writePage(query, appliedChain.state.zxid, reply);
    if (code !== codes.ok || (isComplete && appliedChain.state.zxid >= this.#recent.floor))
      this.#replays.delete(key);
    else replay.idleTimer = setTimeout(() => this.#replays.delete(key), replayIdleMs).unref();
    return code === codes.ok ? reply.bool(false).finish() : code;
  }

  /** Applies blocks until there is a page of changes from this zxid on. */
  async #advance(replay: Replay, zxid: number): Promise<Code> {
    if (replay.position === undefined || replay.position.log.floor >= zxid) {
      const appliedChain = await this.#follower.snapshots.load(zxid);
      replay.position = { appliedChain, log: new ChangeLog(appliedChain.state.zxid) };
    }
    const { appliedChain, log } = replay.position;
    const dropOlder = (): void => log.drop((each) => each < zxid);
    const endMs = performance.now() + replayPage.ms;
    const isEnough = (): boolean =>
      log.bytes >= replayPage.bytes ||
      appliedChain.state.zxid >= this.#recent.floor ||
      this.#isClosed;
    dropOlder();
    let [failures, prunedCount] = [0, 0];
    while (!isEnough() && performance.now() < endMs) {
      try {
        await this.#applyRange(replay, dropOlder, isEnough);
        [failures, prunedCount] = [0, 0];
      } catch (error) {
        if (isPruned(error)) prunedCount++;
        // One orderer may lie about that, too.
        if (++failures >= this.#orderers.length)
          return 2 * prunedCount > failures ? codes.pruned : codes.throttled;
      }
    }
    return codes.ok;
  }

  /** Throws if the orderer has no valid blocks. */
  async #applyRange(
    replay: Replay,
    afterBlock: () => void,
    isEnough: () => boolean,
  ): Promise<void> {
    const { appliedChain, log } = replay.position!;
    // Each range comes from another orderer, so that none can keep the replay slow.
    const orderer = this.#orderers[replay.source++ % this.#orderers.length]!;
    const signal = AbortSignal.timeout(fetchTimeoutMs);
    const blocks = await orderer.blocks(appliedChain.head.height, 1_000, signal);
    let turnEndMs = 0;
    for (const block of blocks) {
      if (performance.now() >= turnEndMs) {
        await nextTurn();
        turnEndMs = performance.now() + turnMs;
      }
      const why = appliedChain.append(block, (event) => {
        if (event.kind === 'result' && event.changes.length > 0)
          log.add(appliedChain.state.zxid, event.changes);
      });
      if (why !== undefined) throw new Error(why);
      afterBlock();
      if (isEnough()) return;
    }
  }

  close(): void {
    this.#isClosed = true;
  }
}
