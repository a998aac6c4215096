/**
 * Copies the chain from the public APIs of other orderers, for an orderer that cannot take part in
 * the current epoch (protocol.md §11): it is not a consenter, missed a change of the consenters, or
 * has an empty ledger. Each block is verified under the config in force at its number. A new config
 * can bring new addresses.
 */
import { type ChannelConfig, channelConfig } from '../../ledger/config/config.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import { repairFrom } from '../catch-up/block-repair.ts';
import { Download } from '../catch-up/download.ts';
import { type BlockTarget, type FetchListener, ledgerPort } from '../catch-up/ledger-port.ts';
import type { PrunedSource } from '../pruning/proven-start.ts';
import type { Services } from '../services/services.ts';
import { PrunedGap, type PrunedGapDependencies } from './pruned-gap.ts';

/** The chain as another orderer serves it. */
export interface RemoteChain extends PrunedSource {
  /** Resolves with the claimed height once it exceeds `knownHeight`, or after a timeout. */
  height(knownHeight: number): Promise<number>;
  /** A height that covers all blocks that were certified before the call. Rejects if it cannot tell. */
  confirmedHeight?(): Promise<number>;
  /** Aborts pending requests. */
  close(): void;
}

/** Access to the APIs of other orderers. */
export type RemoteChains = {
  /** API addresses from this config and from the settings. */
  addresses(config: ChannelConfig): readonly string[];
  /** API addresses of one orderer. */
  addressesOf(consenter: Consenter): readonly string[];
  /**
   * `expected`: the consenter as whose word the answers count. Where orderers read by key, it must prove its key. Blocks
   * verify themselves, so an orderer that has missed a change of keys can read them from anyone.
   */
  open(address: string, expected?: Consenter): RemoteChain;
};

export type ChainFollowerDependencies = PrunedGapDependencies &
  FetchListener &
  Pick<Services, 'genesis' | 'blockVerifier'> & {
    readonly port: RemoteChains & BlockTarget;
  };

/** Ticks between two polls of one orderer, at the long tick interval. Doubled by each failure. */
const pollTicks = 4;
const backoffDoublingsMax = 4;

type PolledChain = {
  readonly chain: RemoteChain;
  isPolling: boolean;
  waitTicks: number;
  failures: number;
  /** True after the first poll. */
  isKnown: boolean;
  /** As claimed in the last poll. */
  height: number;
};

export class ChainFollower {
  readonly #dependencies: ChainFollowerDependencies;
  readonly #download: Download<RemoteChain>;
  readonly #prunedGap: PrunedGap;
  readonly #polledChains = new Map<string, PolledChain>();
  #isClosed = false;

  /** Starts at the ledger's height. */
  constructor(dependencies: ChainFollowerDependencies) {
    this.#dependencies = dependencies;
    const { port, log, crypto, confirm } = dependencies;
    const ledger = ledgerPort(dependencies, port);
    this.#download = new Download<RemoteChain>({
      ...ledger,
      confirm:
        confirm &&
        (({ blocks, configBlocks }) =>
          confirm(
            blocks,
            configBlocks.map((block) => channelConfig(crypto, block)),
          )),
      append: (run) => {
        const { config } = this;
        const fault = ledger.append(run);
        if (this.config !== config) this.#addChains();
        return fault;
      },
      onInvalidBlocks: ({ name }, why) =>
        log({ level: 'warn', message: 'chain follower: invalid blocks', from: name, why }),
      onUnusedResponse: ({ name }, reason, block) =>
        log.debug?.('blocks not used', { reason, from: name, block }),
    });
    this.#prunedGap = new PrunedGap(dependencies, () => this.#onSkipped());
    this.#addChains();
  }

  /** Begins the download again, at the new height of the ledger. */
  #onSkipped(): void {
    if (this.#isClosed) return;
    this.#download.close();
    for (const { chain, height } of this.#polledChains.values())
      this.#download.updateHeight(chain, height);
    this.#addChains();
  }

  /** The config in force at the ledger's height. */
  get config(): ChannelConfig {
    const { configs, store } = this.#dependencies;
    return configs.at(store.height);
  }

  get needsTicks(): boolean {
    return this.isBusy || this.#prunedGap.isMeasuring;
  }

  /** True while known blocks are missing. */
  get isBusy(): boolean {
    return this.#lacksBlocks || this.#prunedGap.isBusy;
  }

  /**
   * True if a source claims to have more blocks. If another one reports none, the claim counts only while
   * its source is credible, or if b+1 consenters make it, of which one is correct.
   */
  get #lacksBlocks(): boolean {
    const download = this.#download;
    if (!download.isBusy) return false;
    let isContradicted = false;
    for (const { chain, height } of this.#polledChains.values()) {
      if (!download.offersNext(chain)) isContradicted ||= height > 0;
      else if (download.isCredible(chain)) return true;
    }
    if (!isContradicted) return true;
    return (
      this.#countConsenters(({ chain }) => download.offersNext(chain)) > this.config.faultModel.b
    );
  }

  /** True while known blocks are missing, and until a quorum has answered or all first polls have ended. */
  get isBehind(): boolean {
    if (this.isBusy) return true;
    if ([...this.#polledChains.values()].every(({ isKnown }) => isKnown)) return false;
    // At least two must answer: the config may be an old one with a single consenter, which may lie by now.
    return (
      this.#countConsenters(({ height }) => height > 0) < Math.max(2, this.config.faultModel.quorum)
    );
  }

  #countConsenters(matches: (polled: PolledChain) => boolean): number {
    const { port } = this.#dependencies;
    return this.config.consenters.filter((consenter) =>
      port
        .addressesOf(consenter)
        .flatMap((address) => this.#polledChains.get(address) ?? [])
        .some(matches),
    ).length;
  }

  tick(): void {
    for (const polled of this.#polledChains.values()) {
      polled.waitTicks--;
      void this.#poll(polled);
    }
    this.#download.tick();
    // Only the present addresses count. Otherwise an orderer that has moved could claim twice to have pruned.
    const listed = this.#dependencies.port.addresses(this.config);
    const all = listed.flatMap((address) => this.#polledChains.get(address) ?? []);
    this.#prunedGap.tick(
      all
        .filter(({ failures }) => failures === 0)
        .map(({ chain, height }) => ({ chain, height, hasNext: this.#download.offersNext(chain) })),
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#prunedGap.close();
    this.#download.close();
    for (const { chain } of this.#polledChains.values()) chain.close();
    this.#polledChains.clear();
  }

  /** Adds new addresses. Old ones are kept: they may be the only ones that still respond. */
  #addChains(): void {
    const { port } = this.#dependencies;
    for (const address of port.addresses(this.config)) {
      if (this.#polledChains.has(address)) continue;
      const polled = {
        chain: port.open(address),
        isPolling: false,
        waitTicks: 0,
        failures: 0,
        isKnown: false,
        height: 0,
      };
      this.#polledChains.set(address, polled);
      void this.#poll(polled);
    }
  }

  async #poll(polled: PolledChain): Promise<void> {
    const { chain } = polled;
    const knownHeight = this.#dependencies.store.height;
    if (polled.isPolling || polled.waitTicks > 0 || this.#download.isDelivering(chain)) return;
    polled.isPolling = true;
    try {
      await repairFrom(this.#dependencies, chain);
      // The first answer comes at once, the later ones with a new block.
      const height = await chain.height(polled.isKnown ? knownHeight : -1);
      polled.failures = 0;
      polled.height = height;
      if (!this.#isClosed) this.#download.updateHeight(chain, height);
    } catch {
      polled.failures = Math.min(polled.failures + 1, backoffDoublingsMax);
    }
    polled.isKnown = true;
    polled.isPolling = false;
    polled.waitTicks = pollTicks * 2 ** polled.failures;
  }
}
