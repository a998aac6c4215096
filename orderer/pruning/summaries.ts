/**
 * Keeps the newest summary of a channel (`summary.ts`) on disk and in memory, through all epochs. It gets a newer one
 * when the pruner wants to pass it, or when the ledger lacks blocks for which it has none. It then has one signed
 * (`summary-signing.ts`), or else fetches that of another orderer. No vote waits for this.
 */
import pLimit from 'p-limit';
import type { Folder } from '../../base/io/disk.ts';
import { readSignedValue } from '../../ledger/block-record.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { empty, equalBytes } from '../../ledger/protobuf.ts';
import type { ChainHead } from '../../ledger/verify/audit.ts';
import type { Membership } from '../../proofs/log/services.ts';
import type { TransparencyLog } from '../../proofs/log/transparency-log.ts';
import { Waits } from '../../proofs/log/waits.ts';
import { isRefusal } from '../../proofs/log-reads.ts';
import { readNewestEnvelopeIds } from '../blocks/duplicate-window.ts';
import { horizonOf, settledHeight } from '../blocks/horizon.ts';
import { fromHex } from '../encoding/bytes.ts';
import type { Services } from '../services/services.ts';
import { fetchSummary, type PrunedSource } from './proven-start.ts';
import { createDraft, type Draft, hasSummaries, pieceBytes, type Summary } from './summary.ts';
import {
  describeUnfit,
  fitsLedger,
  needsSummary,
  readSummaryFile,
  writeSummaryFile,
} from './summary-file.ts';
import { type SigningPort, SummarySigning } from './summary-signing.ts';

type Source = PrunedSource & { close(): void };

type SummariesDependencies = Pick<
  Services,
  'crypto' | 'bulk' | 'configs' | 'store' | 'timers' | 'log'
> & {
  /** The folder of the channel. */
  readonly home: Folder;
  /** The height that follows from the decisions of this orderer. */
  readonly assembledHeight: () => number;
  readonly transparencyLog: Pick<TransparencyLog, 'readStart'>;
  readonly remoteChains: {
    addresses(config: ChannelConfig): readonly string[];
    open(address: string): Source;
  };
};

/** The pause after each attempt grows by `step`. */
const pauseMs = { step: 50, max: 2_000 } as const;
/** From this attempt on, the other orderers are also asked for their summaries. */
const firstFetchAttempt = 4;
const requestTimeoutMs = 5_000;
const reportIntervalMs = 60_000;

export class Summaries implements SigningPort {
  readonly #dependencies: SummariesDependencies;
  readonly #waits: Waits;
  readonly #onKept = new Set<() => void>();
  /** By address: the sources with a running request. A slow one delays no other. */
  readonly #sources = new Map<string, Source>();
  #stored: Summary | undefined;
  #served: Summary | undefined;
  #signing: SummarySigning | undefined;
  /** The last result of `draft`. The requests of several peers and the certificate mostly name one height. */
  #lastDraft: { readonly height: number; readonly draft: Promise<Draft> } | undefined;
  readonly #writeInTurn = pLimit(1);
  #epochBlock = 0;
  #isConsenter = false;
  #wantedHeight = 0;
  #isObtaining = false;
  #problem: string | undefined;
  #nextReportMs = Number.NEGATIVE_INFINITY;

  constructor(dependencies: SummariesDependencies) {
    this.#dependencies = dependencies;
    this.#waits = new Waits(dependencies.timers);
  }

  async load(): Promise<void> {
    const { crypto, home } = this.#dependencies;
    this.#stored = await readSummaryFile(crypto, home);
  }

  /**
   * The summary that the blocks of the ledger continue. It counts only once the ledger has reached its height. Until then
   * it may be of another or an abandoned chain, and would keep this orderer from fetching the one that it needs.
   */
  get current(): Summary | undefined {
    return this.#ifContinued(this.#stored);
  }

  #ifContinued(summary: Summary | undefined): Summary | undefined {
    return summary && fitsLedger(summary, this.#dependencies.store) ? summary : undefined;
  }

  /** The height of a summary that is signed now. It is rounded, so that orderers often ask for the same one. */
  get nextHeight(): number {
    const { store, configs } = this.#dependencies;
    const config = configs.at(store.durableHeight);
    const settled = settledHeight(config, store.durableHeight);
    return Math.max(config.block + 1, settled - (settled % config.settings.checkpointInterval));
  }

  /**
   * True if others may depend on this ledger alone, so that it is pruned only below a summary. They do not while it is
   * copied from them, as at an orderer that catches up or is no consenter. Such an orderer can have no summary signed.
   */
  get isRequired(): boolean {
    const { store, configs, assembledHeight } = this.#dependencies;
    return (
      this.#isConsenter && store.height - assembledHeight() <= 2 * configs.newest.settings.window
    );
  }

  /** Begins an epoch. `membership` is undefined if this orderer is not a consenter. */
  onEpoch(config: ChannelConfig, membership: Membership | undefined): void {
    this.#epochBlock = config.block;
    this.#isConsenter = membership !== undefined;
    this.#signing?.close();
    this.#signing =
      membership && hasSummaries(config)
        ? new SummarySigning(membership, this.#dependencies, this)
        : undefined;
    // The file is lost or damaged, or the ledger was pruned before the channel had summaries.
    const { oldest } = this.#dependencies.store;
    if (oldest > 0) this.want(oldest + 1);
  }

  /** False if no correct orderer sends this frame. */
  onFrame(peer: number, frame: Uint8Array): boolean {
    return this.#signing?.onFrame(peer, frame) ?? false;
  }

  /**
   * A piece of a summary for another orderer. Empty if there is none above this height. One summary is served for as long
   * as the ledger continues it, because a liar could have a newer one signed between any two pieces.
   */
  readPiece(above: number, offset: number): Uint8Array {
    this.#served = this.#ifContinued(this.#served) ?? this.current;
    const summary = [this.#served, this.current].find((each) => each && each.height > above);
    return summary?.bytes.subarray(offset, offset + pieceBytes) ?? empty;
  }

  /** Gets a summary of at least this height in the background, if the channel can have one. */
  want(height: number): void {
    this.#wantedHeight = Math.max(this.#wantedHeight, height);
    if (!this.#isObtaining) void this.#obtain().catch((error) => this.report(error));
  }

  /** As `want`, and waits a while. Returns why there is no such summary yet. */
  async request(height: number): Promise<string | undefined> {
    this.want(height);
    if (this.#lacks(height)) await this.#waitFor(height, requestTimeoutMs);
    return this.#lacks(height) ? (this.#problem ?? 'too few orderers have signed it') : undefined;
  }

  /** Stores a verified summary, unless a newer one is stored. It counts only when it is durable. */
  keep(summary: Summary): Promise<void> {
    return this.#write(async () => {
      const { home, store } = this.#dependencies;
      if (summary.height <= (this.current?.height ?? store.oldest)) return;
      await writeSummaryFile(home, summary);
      [this.#stored, this.#lastDraft, this.#problem] = [summary, undefined, undefined];
      for (const callback of this.#onKept) callback();
    });
  }

  /** For `scrub`: reads the file again. A damaged one is written from memory, or else fetched in the background. */
  check(): Promise<string | undefined> {
    return this.#write(async () => {
      const { crypto, home, store } = this.#dependencies;
      const { current } = this;
      if (current === undefined) {
        if (!this.#isConsenter || !(await needsSummary(this.#dependencies))) return undefined;
        this.want(store.oldest + 1);
        return describeUnfit(this.#stored);
      }
      const found = await readSummaryFile(crypto, home);
      if (found !== undefined && equalBytes(found.digest, current.digest)) return undefined;
      await writeSummaryFile(home, current);
      return describeUnfit(found);
    });
  }

  /** The head of the ledger at an earlier height, or why it is unknown. */
  async headAt(height: number): Promise<ChainHead | string> {
    const { store, configs } = this.#dependencies;
    const [record] =
      height > store.oldest && height <= store.height ? await store.records(height - 1, 1) : [];
    const config = configs.at(height);
    if (record === undefined || readSignedValue(record.metadata).lastConfig !== config.block)
      return `this orderer lacks block ${height - 1} or its config`;
    return { height, tip: fromHex(record.hash), config };
  }

  /** Computes the summary at a height of the running epoch from the own ledger and tree. Rejects if these lack something. */
  draft(height: number): Promise<Draft> {
    if (this.#lastDraft?.height !== height)
      this.#lastDraft = { height, draft: this.#compute(height) };
    return this.#lastDraft.draft.catch((error) => {
      if (this.#lastDraft?.height === height) this.#lastDraft = undefined;
      throw error;
    });
  }

  /** Peers can cause such errors, so few are logged. None ends the channel. */
  report({ message: why }: Error): void {
    const { timers, log } = this.#dependencies;
    this.#problem = why;
    if (this.#waits.isClosed || timers.nowMs() < this.#nextReportMs) return;
    this.#nextReportMs = timers.nowMs() + reportIntervalMs;
    log({ level: 'info', message: 'summary of the old blocks not made yet', why });
  }

  async close(): Promise<void> {
    this.#waits.close();
    this.#signing?.close();
    for (const source of this.#sources.values()) source.close();
    await this.#writeInTurn(() => {});
  }

  /** True if no summary has this height, and a config from there on lets the consenters sign one. */
  #lacks(height: number): boolean {
    const { configs, store } = this.#dependencies;
    if ((this.current?.height ?? 0) >= height) return false;
    const { block } = configs.at(Math.max(height, store.oldest + 1));
    return configs
      .upTo(store.height)
      .some((config) => config.block >= block && hasSummaries(config));
  }

  async #obtain(): Promise<void> {
    this.#isObtaining = true;
    try {
      for (
        let attempt = 1, height = 0;
        !this.#waits.isClosed && this.#lacks(this.#wantedHeight);
        attempt++
      ) {
        if (!this.#lacks(height)) [attempt, height] = [1, this.#wantedHeight];
        await this.#signing?.ask(this.nextHeight).catch((error) => this.report(error));
        if (attempt >= firstFetchAttempt) this.#fetch(attempt).catch((error) => this.report(error));
        await this.#waitFor(height, Math.min(attempt * pauseMs.step, pauseMs.max));
      }
    } finally {
      this.#isObtaining = false;
    }
  }

  #waitFor(height: number, ms: number): Promise<void> {
    return this.#waits.wait(ms, (end) => {
      const onKept = () => this.#lacks(height) || end();
      this.#onKept.add(onKept);
      return () => this.#onKept.delete(onKept);
    });
  }

  /** Asks one orderer in each attempt. */
  async #fetch(attempt: number): Promise<void> {
    const { crypto, configs, store, remoteChains, log } = this.#dependencies;
    const addresses = remoteChains.addresses(configs.newest);
    const address = addresses[attempt % addresses.length];
    if (address === undefined || this.#sources.has(address) || this.#waits.isClosed) return;
    const source = remoteChains.open(address);
    this.#sources.set(address, source);
    const above = this.current?.height ?? store.oldest;
    const summary = await fetchSummary(crypto, source, above, (height) => this.headAt(height));
    source.close();
    this.#sources.delete(address);
    if (typeof summary === 'string')
      return log.debug?.('summary not used', { reason: summary, from: address });
    await this.keep(summary);
    log({ level: 'info', message: 'summary fetched', height: summary.height, from: address });
  }

  async #compute(height: number): Promise<Draft> {
    const { crypto, bulk, configs, store, transparencyLog } = this.#dependencies;
    const head = await this.headAt(height);
    if (typeof head === 'string') throw new Error(head);
    // The log follows the running epoch, and another epoch may have another log.
    if (head.config.block !== this.#epochBlock) throw new Error('another config is in force');
    const treeStart = await transparencyLog.readStart(height - 1);
    if (isRefusal(treeStart)) throw new Error(treeStart.why.replace(/\.$/, ''));
    const horizon = horizonOf(height, head.config, configs);
    if (horizon === undefined) throw new Error('a config block is damaged');
    const range = { from: 0, to: height, max: head.config.settings.duplicateWindow, horizon };
    const failAtDamage = (number: number) =>
      Promise.reject(new Error(`block ${number} is damaged`));
    const blocks = await readNewestEnvelopeIds(
      range,
      { store, bulk, summaries: this },
      failAtDamage,
    );
    if (blocks === undefined) throw new Error(`blocks below ${height} are pruned`);
    return createDraft(crypto, head, blocks, treeStart);
  }

  #write<T>(write: () => Promise<T>): Promise<T> {
    if (this.#waits.isClosed) return Promise.reject(new Error('the channel is stopping'));
    return this.#writeInTurn(write);
  }
}
