/**
 * Keeps abandoned blocks out of the ledger of a restored or new orderer (protocol.md §9). A restart cannot revoke
 * their certificates, so a liar could serve them to an orderer that lacks the restart block. With `hardened`, an
 * orderer that does not vote therefore appends a fetched block only if
 *
 * - b+1 other consenters have it, or
 * - hashes link the block to an anchor (`anchor-search.ts`), such as the block that a restart has named last.
 *
 * Below the anchor that an orderer was given, only hash links to that count: the consenters there may be former ones.
 *
 * That the orderer has signed a block does not suffice: after an interruption, the next command may choose another chain.
 *
 * Such an orderer neither assembles blocks nor transfers state until b+1 others vote in its epoch.
 */
import { attempt } from '../../base/attempt.ts';
import { toHex } from '../../base/text.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { NewBlock } from '../../ledger/store/store.ts';
import type { Channel } from '../channel/channel.ts';
import type { ConfigHistory } from '../epoch/config-history.ts';
import { type Anchor, AnchorSearch, readHeaders } from './anchor-search.ts';
import type { RemoteChain } from './chain-follower.ts';
import type { Environment } from './environment.ts';
import { countReportedVoters } from './observer-mode.ts';

type FetchedBlock = Pick<NewBlock, 'number' | 'headerHash'>;

export type FetchGuardDependencies = Pick<
  Environment,
  | 'remoteChains'
  | 'crypto'
  | 'store'
  | 'log'
  | 'timers'
  | 'random'
  | 'isSelf'
  | 'signer'
  | 'anchored'
> & {
  readonly configs: ConfigHistory;
  /** The channel in the running epoch. */
  channel(): Channel;
  /** The hash of the block with this number that this orderer has signed or expects in a restart. */
  promisedHash(number: number): Uint8Array | undefined;
  /** Blocks that were confirmed and are not appended yet must be dropped. */
  onRevoked(): void;
};

/** A silent orderer makes a question take this long, but only if the answers of the others do not decide it. */
const witnessTimeoutMsMin = 2_000;

/** An old or an abandoned config may have had a fault model with fewer liars. */
const liarsIn = (configs: readonly ChannelConfig[]): number =>
  configs.reduce((most, { faultModel }) => Math.max(most, faultModel.b), 0);

export class FetchGuard {
  readonly #dependencies: FetchGuardDependencies;
  readonly #chains = new Map<string, RemoteChain>();
  /** The block that a restart has named last: the tip to copy, or the announced restart block. */
  #anchor: Anchor | undefined;
  #search: AnchorSearch | undefined;
  #trustedSearch: AnchorSearch | undefined;
  /** `live`: b+1 others were seen to vote in this epoch, so no restart had ended it. `ended`: one ends it. */
  #epoch: 'unknown' | 'live' | 'ended' = 'unknown';
  #refusedHeight = 0;
  /** The download may fill a slow link. So this grows to twice the time that witnesses have needed, even too late. */
  #witnessTimeoutMs = witnessTimeoutMsMin;
  #isClosed = false;

  constructor(dependencies: FetchGuardDependencies) {
    this.#dependencies = dependencies;
  }

  /** `later`: the configs among the blocks in question. The setting may have been switched on after the backup. */
  #isNeeded(later: readonly ChannelConfig[] = []): boolean {
    const { consensus } = this.#dependencies.channel();
    if (consensus.self >= 0 && !consensus.recovering) return false;
    return [this.#dependencies.configs.newest, ...later].some(
      ({ settings, faultModel }) => settings.hardened && faultModel.b > 0,
    );
  }

  /**
   * True while nothing may be assembled or transferred. A liar could replay an abandoned checkpoint, and in `hybrid`
   * the proofs and signatures of abandoned decisions.
   */
  get isEpochInDoubt(): boolean {
    if (this.#trusted !== undefined) return true;
    if (this.#epoch === 'live' || !this.#isNeeded()) return false;
    const channel = this.#dependencies.channel();
    if (this.#epoch === 'unknown' && countReportedVoters(channel) > channel.config.faultModel.b)
      this.#epoch = 'live';
    return this.#epoch !== 'live';
  }

  /** The height up to which this orderer has read blocks that it may not append yet. */
  get seenHeight(): number {
    return Math.max(this.#refusedHeight, (this.#trustedSearch ?? this.#search)?.readHeight ?? 0);
  }

  /** How many of these consecutive certified blocks may be appended. */
  readonly confirm = async (
    blocks: readonly FetchedBlock[],
    later: readonly ChannelConfig[],
  ): Promise<number> => {
    const { configs, store, log } = this.#dependencies;
    const last = blocks.at(-1);
    const trusted = this.#trusted;
    if (trusted === undefined) this.#trustedSearch = undefined;
    else if (last !== undefined) {
      if (blocks[0]!.number <= trusted.number) return this.#countLinked(blocks, trusted);
      // A skip of pruned blocks passes the anchor.
      const { anchored = [] } = this.#dependencies;
      const missing = anchored.filter(({ block }) => block >= store.height);
      const passed = new Set(later.map(({ hash }) => toHex(hash)));
      if (!missing.every(({ hash }) => passed.has(toHex(hash)))) return 0;
    }
    if (last === undefined || !this.#isNeeded(later)) return blocks.length;
    const known = this.#countKnown(blocks);
    if (known > 0) return known;
    const b = liarsIn([configs.newest, ...later]);
    const asked = { number: last.number, hash: toHex(last.headerHash) };
    if (await this.#isWitnessed(asked, configs.newest, b)) {
      if (this.openAnchor === undefined) this.#endSearch();
      return blocks.length;
    }
    if (this.#refusedHeight <= store.height) {
      const why = `too few orderers confirm block ${last.number}, so a restart may have abandoned it`;
      log({ level: 'info', message: 'chain follower: blocks not appended yet', why });
    }
    this.#refusedHeight = Math.max(this.#refusedHeight, last.number + 1);
    this.#startSearch();
    return 0;
  };

  /** The block of the given anchor, while the ledger is on the way to it. A restart from an older backup ends that. */
  get #trusted(): Anchor | undefined {
    const { anchored, configs, store } = this.#dependencies;
    const last = anchored?.at(-1);
    if (last === undefined || last.block === 0 || last.block < store.height) return undefined;
    const own = anchored![configs.newest.sequence - anchored![0]!.sequence];
    if (own === undefined || !equalBytes(own.hash, configs.newest.hash)) return undefined;
    return { number: last.block, hash: toHex(last.hash) };
  }

  #countLinked(blocks: readonly FetchedBlock[], trusted: Anchor): number {
    const { remoteChains, configs } = this.#dependencies;
    const last = blocks.findLastIndex(
      ({ number, headerHash }) =>
        toHex(headerHash) === trusted.hash || this.#trustedSearch?.has(number, headerHash),
    );
    if (last >= 0 || this.#isClosed) return last + 1;
    if (this.#trustedSearch === undefined) {
      const why = `hash links must first lead to the anchor of block ${trusted.number}`;
      this.#dependencies.log({
        level: 'info',
        message: 'chain follower: blocks not appended yet',
        why,
      });
      this.#trustedSearch = this.#createSearch();
    }
    for (const address of remoteChains.addresses(configs.newest))
      this.#trustedSearch.start(this.#chainAt(address), trusted);
    return 0;
  }

  #countKnown(blocks: readonly FetchedBlock[]): number {
    const unknown = blocks.findIndex(({ number, headerHash }) => {
      const promised = this.#dependencies.promisedHash(number);
      if (promised && !equalBytes(promised, headerHash)) return true;
      return !this.isNamed(headerHash) && !this.#search?.has(number, headerHash);
    });
    return unknown < 0 ? blocks.length : unknown;
  }

  /** True if this is the hash of the block that a restart has named last. */
  isNamed(headerHash: Uint8Array): boolean {
    return this.#anchor !== undefined && this.#anchor.hash === toHex(headerHash);
  }

  /** That block, while the ledger lacks it. */
  get openAnchor(): Anchor | undefined {
    const anchor = this.#anchor;
    return anchor && anchor.number >= this.#dependencies.store.height ? anchor : undefined;
  }

  #startSearch(): void {
    const { remoteChains, configs } = this.#dependencies;
    if (this.#isClosed) return;
    const anchor = this.openAnchor;
    this.#search ??= this.#createSearch();
    for (const address of remoteChains.addresses(configs.newest))
      this.#search.start(this.#chainAt(address), anchor);
  }

  #createSearch(): AnchorSearch {
    const { configs, isSelf, signer } = this.#dependencies;
    return new AnchorSearch({
      ...this.#dependencies,
      isOwn: (consenter) => isSelf(consenter) && attempt(() => signer(consenter)) !== undefined,
      // A channel that has shrunk since the own ledger may have no more than a quorum of running orderers.
      isWitnessed: (block, config) => {
        const b = Math.min(liarsIn([configs.newest, config]), config.faultModel.quorum - 1);
        return this.#isWitnessed(block, config, b);
      },
    });
  }

  /**
   * True if b+1 other consenters have this block. Their addresses come from the config and from the settings of this
   * orderer, so no liar can answer for another one.
   */
  #isWitnessed(block: Anchor, config: ChannelConfig, b: number): Promise<boolean> {
    const { remoteChains, crypto, timers, isSelf } = this.#dependencies;
    const witnesses = new Set<Consenter>();
    const others = config.consenters.filter((consenter) => !this.#isClosed && !isSelf(consenter));
    // An address counts once, because an owner's orderer may answer without proving its key. But it is asked for each
    // consenter that has it: a liar can list the address of a correct orderer as its own.
    const counted = new Set<string>();
    const owners = new Map(
      others.flatMap((consenter) =>
        remoteChains
          .addressesOf(consenter)
          .map(
            (url) =>
              [this.#chainAt(url, consenter.addresses && consenter), { url, consenter }] as const,
          ),
      ),
    );
    const startMs = timers.nowMs();
    const verdict = new Promise<boolean>((resolve) => {
      const decide = (): void => {
        if (witnesses.size > b) resolve(true);
        else if (new Set([...owners.values()].map(({ consenter }) => consenter)).size <= b)
          resolve(false);
      };
      for (const [chain, { url, consenter }] of owners)
        void readHeaders(crypto, chain, block.number, 1)
          .catch(() => [])
          .then(([found]) => {
            if (found && toHex(found.hash) === block.hash && !counted.has(url)) {
              witnesses.add(consenter);
              counted.add(url);
            } else owners.delete(chain);
            decide();
          });
      decide();
    });
    return new Promise((resolve) => {
      const cancel = timers.after(this.#witnessTimeoutMs, () => resolve(false));
      void verdict.then((isWitnessed) => {
        const neededMs = isWitnessed ? timers.nowMs() - startMs : 0;
        this.#witnessTimeoutMs = Math.max(this.#witnessTimeoutMs, 2 * neededMs);
        cancel();
        resolve(isWitnessed);
      });
    });
  }

  #chainAt(address: string, expected?: Consenter): RemoteChain {
    const name = address + (expected?.identity ?? '');
    const chain = this.#chains.get(name) ?? this.#dependencies.remoteChains.open(address, expected);
    this.#chains.set(name, chain);
    return chain;
  }

  /** A restart has chosen the chain that ends with this block. */
  follow(anchor: Anchor | undefined): void {
    if (anchor !== undefined && anchor.hash === this.#anchor?.hash) return;
    this.#anchor = anchor;
    this.#endSearch();
    this.#dependencies.onRevoked();
  }

  /** A restart takes this ledger for final, so no liar may add a block that it has held back. */
  onRestart(): void {
    this.#epoch = 'ended';
    this.follow(undefined);
  }

  get hasRestartBegun(): boolean {
    return this.#epoch === 'ended';
  }

  /** Call before the channel of the next epoch is created. That epoch may have other addresses and certificates. */
  onEpoch(): void {
    this.#epoch = 'unknown';
    this.#witnessTimeoutMs = witnessTimeoutMsMin;
    for (const chain of this.#chains.values()) chain.close();
    this.#chains.clear();
  }

  #endSearch(): void {
    this.#search?.close();
    this.#search = undefined;
  }

  close(): void {
    this.#isClosed = true;
    this.#trustedSearch?.close();
    this.#endSearch();
    this.onEpoch();
  }
}
