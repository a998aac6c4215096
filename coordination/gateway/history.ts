/**
 * Serves changes from any point of the past. The newest ones are in memory. For older ones, a second
 * `AppliedChain` applies the blocks again, from the last snapshot before them.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { JuteWriter } from '../../ledger/coordination/jute.ts';
import type { AppliedChain } from '../chain/applied-chain.ts';
import type { CurrentChain } from '../chain/current-chain.ts';
import type { Follower } from '../chain/follower.ts';
import type { Change } from '../state/transaction.ts';
import { type Code, codes } from '../wire/protocol.ts';
import { ChangeLog, type ChangeQuery } from './change-log.ts';

/** Each has a tree of its own. */
const replaysMax = 2;
const replayIdleMs = 5_000;
/** A replay stops at this many bytes of changes, and after this time, to send a page. */
const replayPage = { bytes: 4 << 20, ms: 1_000 } as const;
const turnMs = 5;
/** The light client verifies a range at once, and the writes of clients wait meanwhile. */
const rangeBlocks = 16;

type Replay = {
  /** Undefined until the snapshot is read. */
  position: { readonly appliedChain: AppliedChain; readonly log: ChangeLog } | undefined;
  /** Undefined while a page is made. */
  idleTimer: NodeJS.Timeout | undefined;
};

export class History {
  readonly #follower: Follower;
  readonly #recentBytes: number;
  readonly #recent: ChangeLog;
  /** By session and query. */
  readonly #replays = new Map<string, Replay>();
  readonly #closed = new AbortController();

  constructor(follower: Follower, recentBytes = 16 << 20) {
    this.#follower = follower;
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
    const replay = known ?? { position: undefined, idleTimer: undefined };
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
    const isEnough = (): boolean =>
      log.bytes >= replayPage.bytes ||
      appliedChain.state.zxid >= this.#recent.floor ||
      this.#closed.signal.aborted;
    dropOlder();
    if (isEnough()) return codes.ok;
    const chain = await this.#follower.reader.open(this.#closed.signal).catch(() => undefined);
    if (chain === undefined) return codes.throttled;
    const endMs = performance.now() + replayPage.ms;
    try {
      while (
        !isEnough() &&
        performance.now() < endMs &&
        appliedChain.head.height < chain.survey.height
      )
        await this.#applyRange(chain, replay, dropOlder, isEnough);
      return codes.ok;
    } catch {
      return appliedChain.head.height < chain.oldest ? codes.pruned : codes.throttled;
    }
  }

  /** Throws if no orderer sends the blocks. */
  async #applyRange(
    chain: CurrentChain,
    replay: Replay,
    afterBlock: () => void,
    isEnough: () => boolean,
  ): Promise<void> {
    const { appliedChain, log } = replay.position!;
    const blocks = await chain.read(appliedChain.head.height, rangeBlocks, (block) => block);
    let turnEndMs = 0;
    for (const block of blocks) {
      if (performance.now() >= turnEndMs) {
        await nextTurn();
        turnEndMs = performance.now() + turnMs;
      }
      if (appliedChain.isOfOtherChain(block.bytes))
        throw new Error('the snapshot is of another chain');
      appliedChain.appendVerified(block.bytes, block, (event) => {
        if (event.kind === 'result' && event.changes.length > 0)
          log.add(appliedChain.state.zxid, event.changes);
      });
      afterBlock();
      if (isEnough()) return;
    }
  }

  close(): void {
    this.#closed.abort();
  }
}
