/**
 * Keeps abandoned blocks out of the ledger of a restored or new orderer (protocol.md §9).
 *
 * Suppose that a chain had 120 blocks when the orderers were restored from a backup with 100, and were restarted from there.
 * The old blocks 100 to 119 are *abandoned*, but a restart cannot revoke their certificates. Later, one orderer is restored
 * from the same backup, and fetches what it lacks. It has never seen the restart block, so if a liar serves it the abandoned
 * blocks, they pass every check, and it ends up on a chain of its own.
 *
 * So with `hardened`, a certificate is not enough for an orderer that does not vote. It appends a fetched block only if
 *
 * - b+1 other consenters have it, of which one is correct (they are its *witnesses*), or
 * - hashes link the block to an *anchor*: a later block that is known to be in the present chain (`anchor-search.ts`).
 *
 * It is not enough that this orderer has signed the block in a restart. That command may have been interrupted, and the next
 * one may have chosen another chain.
 *
 * A new orderer may have been given an anchor by its operator. Below that anchor, witnesses do not count, because the
 * consenters of those old configs may have left long ago, and more than b of their keys may be in the wrong hands.
 *
 * Abandoned blocks could also arrive as decisions or in a state transfer. `isEpochInDoubt` closes those ways.
 */

import { toHex } from '../../base/text.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { NewBlock } from '../../ledger/store-interface.ts';
import { type Anchor, AnchorSearch, readHeaders } from './anchor-search.ts';
import type { RemoteChain } from './chain-follower.ts';
import type { ChannelEnvironment } from './environment.ts';
import { countReportedVoters } from './observer-mode.ts';

type FetchedBlock = Pick<NewBlock, 'number' | 'headerHash'>;

type FetchGuardDependencies = ChannelEnvironment & {
  /** The hash of the block with this number that this orderer has signed or expects in a restart. */
  promisedHash(number: number): Uint8Array | undefined;
  /** Blocks that were confirmed and are not appended yet must be dropped. */
  onRevoked(): void;
};

/** A silent orderer makes a question take this long, but only if the answers of the others do not decide it. */
const witnessTimeoutMsMin = 2_000;

/**
 * The most liars that any of these configs tolerates. A liar chooses which configs it serves, and an old or abandoned one may
 * tolerate fewer liars than there are today. So no single config can say how many witnesses are enough.
 */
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
  /**
   * On a slow link, the answers of the witnesses queue up behind the download, and would always miss a fixed limit. So the limit
   * grows to twice the time that they have needed, even if they came too late.
   */
  #witnessTimeoutMs = witnessTimeoutMsMin;
  #isClosed = false;

  constructor(dependencies: FetchGuardDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * An orderer that votes has the newest restart block, and needs no guard. `later` are the configs among the fetched blocks.
   * They count, too, because `hardened` may have been switched on after the backup was taken.
   */
  #isNeeded(later: readonly ChannelConfig[] = []): boolean {
    const { consensus } = this.#dependencies.channel();
    if (consensus.self >= 0 && !consensus.recovering) return false;
    return [this.#dependencies.configs.newest, ...later].some(
      ({ settings, faultModel }) => settings.hardened && faultModel.b > 0,
    );
  }

  /**
   * True while this orderer may neither assemble blocks nor transfer state. A restart may have ended the epoch that its backup
   * shows. A liar could then replay a checkpoint of that epoch, and in `hybrid` also its decisions with their proofs and
   * signatures. The doubt ends when b+1 others report that they vote in this epoch, because a correct one would not after a restart.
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

  /**
   * Returns how many of these consecutive certified blocks may be appended now. If the result is 0, a search for hash links
   * may have begun, and the caller asks again later.
   */
  readonly confirm = async (
    blocks: readonly FetchedBlock[],
    later: readonly ChannelConfig[],
  ): Promise<number> => {
    const { configs, store } = this.#dependencies;
    const last = blocks.at(-1);
    const trusted = this.#trusted;
    if (trusted === undefined) this.#trustedSearch = undefined;
    else if (last !== undefined) {
      if (blocks[0]!.number <= trusted.number) return this.#countLinked(blocks, trusted);
      // The blocks begin above the anchor, because the source has pruned it. They must then come with all its configs.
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
    if (this.#refusedHeight <= store.height)
      this.#logWait(
        `too few orderers confirm block ${last.number}, so a chain restart may have abandoned it`,
      );
    this.#refusedHeight = Math.max(this.#refusedHeight, last.number + 1);
    if (!this.#isClosed) {
      this.#search ??= this.#createSearch();
      this.#startSearch(this.#search, this.openAnchor);
    }
    return 0;
  };

  /**
   * The block of the anchor that the operator has given, while the ledger is on the way to it. After a restart from an older
   * backup, the ledger has a config that the anchor lacks. It will then never reach that block, so the anchor no longer counts.
   */
  get #trusted(): Anchor | undefined {
    const { anchored, configs, store } = this.#dependencies;
    const last = anchored?.at(-1);
    if (last === undefined || last.block === 0 || last.block < store.height) return undefined;
    const own = anchored![configs.newest.sequence - anchored![0]!.sequence];
    if (own === undefined || !equalBytes(own.hash, configs.newest.hash)) return undefined;
    return { number: last.block, hash: toHex(last.hash) };
  }

  /** Counts the blocks from which hashes are known to lead to the given anchor. If there are none, it starts the search. */
  #countLinked(blocks: readonly FetchedBlock[], trusted: Anchor): number {
    const last = blocks.findLastIndex(
      ({ number, headerHash }) =>
        toHex(headerHash) === trusted.hash || this.#trustedSearch?.has(number, headerHash),
    );
    if (last >= 0 || this.#isClosed) return last + 1;
    if (this.#trustedSearch === undefined) {
      this.#logWait(`hash links must first lead to the trust anchor of block ${trusted.number}`);
      this.#trustedSearch = this.#createSearch();
    }
    this.#startSearch(this.#trustedSearch, trusted);
    return 0;
  }

  /**
   * Counts the first blocks that need no witnesses, because a restart has named them, or the search has linked them to an
   * anchor. A block in whose place this orderer has signed or expects another one is never among them.
   */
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

  #logWait(why: string): void {
    this.#dependencies.log({
      level: 'info',
      message: 'chain follower: blocks not appended yet',
      why,
    });
  }

  #startSearch(search: AnchorSearch, anchor: Anchor | undefined): void {
    const { remoteChains, configs } = this.#dependencies;
    for (const address of remoteChains.addresses(configs.newest))
      search.start(this.#chainAt(address), anchor);
  }

  #createSearch(): AnchorSearch {
    const { configs } = this.#dependencies;
    return new AnchorSearch({
      ...this.#dependencies,
      // The channel may have shrunk since the backup, and only a quorum of it may be running. Asking for as many witnesses
      // as the larger config needed would then keep this orderer out for ever.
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
    // Two consenters may have the same address. The orderers of a single owner answer without proving their keys, so
    // one liar there would count twice; that is why an address counts once. But it is asked once for each consenter. A liar
    // could otherwise list the address of a correct orderer as its own, and that orderer would fail to prove the liar's key.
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

  /**
   * Call when a restart has made this orderer abstain. The command takes its ledger for final from then on. So all earlier
   * confirmations end, or a liar could still add a block that it has held back.
   */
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
