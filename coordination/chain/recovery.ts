/**
 * Compares a follower with the orderers' chain whenever it has left an orderer. In two cases, it prepares the
 * folder of snapshots, and the owner of the follower then opens a new one:
 *
 * - If the orderers were restored from a backup, the follower has applied blocks that the chain no longer
 *   has. The snapshots with such blocks are set aside.
 * - If a correct orderer has pruned the next block, a later snapshot is fetched from the chain. The follower goes
 *   on meanwhile, because another orderer may have all blocks. The snapshot is used if it is still ahead.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { growingTimeout } from '../../base/signals.ts';
import { witnessesAmong } from '../../client/light/witnesses.ts';
import { parseBlock } from '../../ledger/block.ts';
import { isOperatorRestart } from '../../ledger/config/operator-restart.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import {
  type Anchor,
  configsUpTo,
  followConfigs,
  isForgeable,
  isShutOut,
  keepToAnchor,
  readAnchor,
} from '../../ledger/verify/anchor.ts';
import type { ChainHead } from '../../ledger/verify/audit.ts';
import type { AppliedChain } from './applied-chain.ts';
import type { ChainReader, ChainSources, CurrentChain } from './current-chain.ts';
import { fetchSnapshot } from './fetch-snapshot.ts';
import { describeError, type Log } from './log.ts';
import type { OrdererSelector, Refusal } from './orderer-selector.ts';
import { lastStopName, type Snapshots, saveSnapshot } from './snapshots.ts';

type RecoveryPort = Reopening &
  ChainSources & {
    readonly reader: ChainReader;
    readonly snapshotFolder?: string | undefined;
    readonly appliedChain: AppliedChain;
    readonly selector: OrdererSelector;
    readonly snapshots: Snapshots;
    readonly log: Log;
  };

/** What is known of the current chain. `tips`: hashes by height, where a liar may have other blocks with valid signatures. */
type Witnessed = { readonly chain: CurrentChain; readonly tips: Map<number, Uint8Array> };

/** The options that a follower passes on to the next one. */
export type Reopening = {
  /** The block with which a restored chain continues, if an earlier follower was ahead of it. */
  readonly restoredAt?: number | undefined;
  /** Without it, one orderer could lead each new follower into an abandoned chain. */
  readonly witnessed?: Witnessed | undefined;
};

/** The least pause between two comparisons. */
const pauseMsMin = 1_000;
/**
 * After a restore, the hashes of this many blocks below the abandoned head are learned. If the chains part
 * earlier, and a liar serves the abandoned one again, the next comparison goes back by as many more.
 */
const tipsPerFork = 64;
/** Where liars could have signed blocks alone, the gateway first reads the true hashes, up to this many at a time. */
const forgeableTipsMax = 10_000;

export class Recovery {
  /** Resolves when a new follower would get further than this one. */
  readonly prepared: Promise<Reopening>;
  readonly anchor: Anchor;
  /** Why the snapshot with which the follower began is not of the anchor's chain. */
  readonly #startError: string | undefined;
  readonly #port: RecoveryPort;
  readonly #closed = new AbortController();
  #onPrepared!: (reopening: Reopening) => void;
  #witnessed: Witnessed | undefined;
  #isAbandoned = false;
  #isDue = false;
  #isRunning = false;
  /** A liar can drip blocks that only it has kept. The time doubles, because a large tree may need more. */
  readonly #withFetchTimeout = growingTimeout(30_000);
  /** Why the last attempt has failed. */
  #failure: string | undefined;
  #hasLoggedFailure = false;

  constructor(port: RecoveryPort) {
    this.#port = port;
    const { crypto, genesis } = port.credentials;
    this.anchor = readAnchor(crypto, genesis);
    const anchored = port.appliedChain.configBlocks.slice(0, this.anchor.configs.length - 1);
    const start = followConfigs(crypto, this.anchor.config, anchored);
    this.#startError = typeof start === 'string' ? start : undefined;
    this.#witnessed = port.witnessed;
    this.prepared = new Promise((resolve) => {
      this.#onPrepared = resolve;
    });
  }

  /** Why the follower cannot go on, and what happens next; undefined if it can. */
  get obstacle(): string | undefined {
    const { appliedChain, selector } = this.#port;
    const { height } = appliedChain.head;
    if (this.#isAbandoned) {
      const next = this.#failure ?? 'The tree is built again without them';
      return `the orderers were restored from a backup, and their chain lacks the last blocks up to ${height - 1} that were applied here. ${next}`;
    }
    if (height >= (this.#witnessed?.chain.oldest ?? 0) || !selector.isStuck) return undefined;
    if (this.#failure === undefined)
      return `the orderers have pruned block ${height}, and a later snapshot is being fetched from them`;
    return (
      `the orderers have pruned block ${height}, and ${this.#failure}. ` +
      'Start or upgrade a gateway that still has the tree, which writes a snapshot into the chain; ' +
      'or install a copy of its newest snapshot with `verbatim coordination snapshot <file>`, and start again; ' +
      'or name an orderer that has all blocks in VERBATIM_API. ' +
      `If none of these exists, install ${lastStopName} of the gateway that ran last, with --accept-loss. ` +
      'If the channel never had a tree, run `verbatim coordination snapshot --empty`, and start again'
    );
  }

  /** True if there is an obstacle, and an attempt to remove it has failed. The attempts go on. */
  get hasFailed(): boolean {
    return this.#failure !== undefined && this.obstacle !== undefined;
  }

  /** True if the last comparison has found the next block at a correct orderer. */
  get isNextBlockAvailable(): boolean {
    const { height } = this.#port.appliedChain.head;
    const survey = this.#witnessed?.chain.survey;
    return survey !== undefined && survey.oldest <= height && height < survey.height;
  }

  /** Why the follower must not apply this valid block, which leads to `head`. */
  refuse(block: Uint8Array, head: ChainHead): Refusal | undefined {
    const anchored = this.#startError ?? keepToAnchor(this.anchor, head);
    if (typeof anchored === 'string') return { kind: 'other chain', why: anchored };
    if (this.#isNextForgeable && !this.#witnessed?.tips.has(head.height))
      return {
        kind: 'unconfirmed',
        why: `too few orderers have signed or confirmed block ${head.height - 1}`,
      };
    if (this.#witnessed !== undefined && head.height <= this.#witnessed.chain.survey.height) {
      const { chain, tips } = this.#witnessed;
      if (chain.hasConfigOf(head) && equalBytes(head.tip, tips.get(head.height) ?? head.tip))
        return undefined;
      return {
        kind: 'other chain',
        why: `its block ${head.height - 1} is of a chain that the others do not have`,
      };
    }
    // No consenter signs a restart block. A liar with the administrators' keys could name itself the only consenter.
    const { credentials, appliedChain } = this.#port;
    const isConfig = head.config.block === head.height - 1;
    if (
      !isConfig ||
      !isOperatorRestart(credentials.crypto, appliedChain.head.config, parseBlock(block)!)
    )
      return undefined;
    return {
      kind: 'unconfirmed',
      why: `too few orderers have confirmed the chain restart in block ${head.config.block}`,
    };
  }

  /** The first orderer of a chain that began with one could sign a whole other chain, with the gateway's own bundles. */
  get #isNextForgeable(): boolean {
    const { config, height } = this.#port.appliedChain.head;
    if (isShutOut(this.anchor.configs, height)) return true;
    const today = this.#witnessed?.chain.survey.config;
    if (today !== undefined) return config.block < today.block && isForgeable(config, today);
    return config.faultModel.quorum < witnessesAmong(this.#port.orderers.length);
  }

  /** Call when the selector has left an orderer. */
  onLeft(): void {
    this.#isDue = true;
    this.#logFailure();
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    const { signal } = this.#closed;
    this.#isRunning = true;
    while ((this.#isDue || this.#isAbandoned) && !signal.aborted) {
      this.#isDue = false;
      const startMs = performance.now();
      const reopening = await this.#compare().catch((error) => {
        const what = this.#isAbandoned
          ? 'The snapshots that have them cannot be set aside'
          : 'no snapshot could be fetched from them';
        this.#failure = `${what} (${describeError(error)})`;
      });
      if (signal.aborted) return;
      if (reopening) return this.#onPrepared({ ...reopening, witnessed: this.#witnessed });
      this.#logFailure();
      // The pause is as long as a failed search, so that a gateway spends at most half of its time on searches.
      const searchMs = this.hasFailed ? performance.now() - startMs : 0;
      await sleep(Math.max(pauseMsMin, searchMs), undefined, { signal }).catch(() => {});
    }
    this.#isRunning = false;
  }

  /** Resolves to undefined unless a new follower would get further. */
  async #compare(): Promise<Reopening | undefined> {
    const { appliedChain, reader } = this.#port;
    const chain = await reader.open(this.#closed.signal);
    const known = this.#witnessed;
    // A further restore may have abandoned the blocks whose hashes are known.
    const isSame = known?.chain.survey.config.history === chain.survey.config.history;
    this.#witnessed = { chain, tips: isSame ? known.tips : new Map() };
    if (this.obstacle === undefined) this.#failure = undefined;
    if (this.#isAbandoned || (await chain.hasAbandoned(appliedChain)))
      return this.#goBack(this.#witnessed);
    if (this.#isNextForgeable) await this.#learnForgeable(this.#witnessed);
    return appliedChain.head.height < chain.oldest ? this.#skipAhead() : undefined;
  }

  /** Has the light client confirm the next blocks. After a failure, the next comparison tries again. */
  async #learnForgeable({ chain, tips }: Witnessed): Promise<void> {
    const { height } = this.#port.appliedChain.head;
    const today = chain.survey.config;
    const end =
      configsUpTo(today).find((each) => each.block >= height && !isForgeable(each, today)) ?? today;
    for (const passed of tips.keys()) if (passed <= height) tips.delete(passed);
    const count = Math.min(
      forgeableTipsMax,
      Math.max(end.block, this.anchor.config.block) + 1 - height,
    );
    await chain.read(height, count, ({ head }) => tips.set(head.height, head.tip)).catch(() => {});
  }

  async #goBack({ chain, tips }: Witnessed): Promise<Reopening> {
    const { appliedChain, selector, snapshots, log } = this.#port;
    const { head } = appliedChain;
    const restoredAt = chain.findRestartUnknownTo(appliedChain);
    if (!this.#isAbandoned) {
      [this.#isAbandoned, this.#failure] = [true, undefined];
      selector.close();
      log({ level: 'error', message: 'chain was restored', block: restoredAt, why: this.obstacle });
    }
    await snapshots.close();
    await snapshots.setAside((snapshot) => chain.hasAbandoned(snapshot));
    // Where the configs differ, they keep the next follower off the abandoned chain.
    if (chain.hasConfigOf(head)) {
      const from = Math.max(1, chain.oldest, head.height - tipsPerFork);
      await chain
        .read(from, tipsPerFork, (block) => tips.set(block.head.height, block.head.tip))
        .catch(() => {});
    }
    return { restoredAt };
  }

  async #skipAhead(): Promise<Reopening | undefined> {
    const { appliedChain, credentials, reader, snapshotFolder, log } = this.#port;
    if (snapshotFolder === undefined) throw new Error('there is no folder for it');
    const { height } = appliedChain.head;
    if (this.#failure === undefined)
      log({
        level: 'info',
        message: 'fetching a snapshot',
        why: `orderers have pruned block ${height}`,
      });
    const fetched = await this.#withFetchTimeout(this.#closed.signal, async (signal) =>
      fetchSnapshot(await reader.open(signal), { credentials, snapshotFolder }, height),
    );
    if (fetched === undefined) this.#failure = 'their other blocks have no snapshot';
    if (fetched === undefined || fetched.head.height <= appliedChain.head.height) return undefined;
    const saved = await saveSnapshot(snapshotFolder, fetched, credentials);
    log({ level: 'info', message: 'snapshot fetched from the chain', ...saved });
    return {};
  }

  #logFailure(): void {
    if (this.hasFailed && !this.#hasLoggedFailure)
      this.#port.log({ level: 'error', message: 'tree not served', why: this.obstacle });
    this.#hasLoggedFailure = this.hasFailed;
  }

  close(): void {
    this.#closed.abort();
  }
}
