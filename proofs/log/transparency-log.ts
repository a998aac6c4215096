/**
 * The transparency log of one channel at one orderer. It lives as long as the channel runs, follows the setting
 * `proofs` through the epochs, and answers the API and the other orderers.
 */
import { attempt } from '../../base/attempt.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { empty } from '../../ledger/protobuf.ts';
import type { BlockNumber, Place } from '../../ledger/types.ts';
import { identifyLog, proofsOffCause } from '../chain-policy.ts';
import {
  type EntriesProof,
  isRefusal,
  type LogReads,
  type Refusal,
  unavailable,
} from '../log-reads.ts';
import type { EntryProof } from '../proof.ts';
import { openBatch } from '../proof-batch.ts';
import { bundleEntries, type Tile } from '../tiles.ts';
import { type Collector, createCollector, type SignedCheckpoint } from './collector.ts';
import { decodeMessage } from './messages.ts';
import type { LogServices, Membership } from './services.ts';
import { createStartFetch, type StartFetch } from './start-fetch.ts';
import { DamagedTileError, TreeFiles } from './tree-files.ts';
import { TreeKeeper } from './tree-keeper.ts';
import { encodeState } from './tree-state.ts';
import { Waits } from './waits.ts';
import { createWitness, type Witness } from './witness.ts';

/** The parts of a consenter in one epoch. */
type Consenter = {
  readonly waits: Waits;
  readonly witness: Witness;
  readonly collector: Collector;
  readonly startFetch: StartFetch;
};

/** `paths`: of the entries that are no refusals. */
type ProvedEntries = EntriesProof & { readonly paths: readonly Uint8Array[][] };

/** Each attempt waits 100 ms for cosignatures, so a reader waits two seconds at most. */
const attemptsMax = 20;
/** Under a limit of the disk, the entries of pruned blocks may take this share of what the remaining blocks take. */
const prunedEntriesShare = 1 / 4;

const switchedOff: Refusal = {
  refusal: 'not-logged',
  why: `There is no log, because ${proofsOffCause}.`,
};
const unknownConfigs = unavailable('A config block of this orderer is damaged.');

export class TransparencyLog implements LogReads {
  readonly #services: LogServices;
  #keeper: TreeKeeper | undefined;
  /** Why there is no keeper. */
  #refusal = unavailable('The channel is starting.');
  #consenter: Consenter | undefined;
  /** An epoch whose log is not known until the ledger is repaired. */
  #postponedEpoch: [ChannelConfig, Membership | undefined] | undefined;
  /** Resolves when the previous keeper has released the folder. */
  #released: Promise<unknown> = Promise.resolve();

  constructor(services: LogServices) {
    this.#services = services;
  }

  /** The tree has the blocks below this height. Undefined if the channel has no log. */
  get height(): number | undefined {
    return this.#keeper?.height;
  }

  /** Begins an epoch. `membership` is undefined if this orderer is not a consenter. */
  onEpoch(config: ChannelConfig, membership: Membership | undefined): void {
    const services = this.#services;
    const configs = services.configs.upTo(config.block);
    // The log is named after an earlier config, which may be in a damaged or lost block.
    const lacksConfigs = config.settings.proofs && configs.length <= config.sequence;
    const log = lacksConfigs ? undefined : identifyLog(configs);
    this.#postponedEpoch = lacksConfigs ? [config, membership] : undefined;
    this.#refusal = lacksConfigs ? unknownConfigs : switchedOff;
    this.#consenter?.waits.close();
    this.#consenter = undefined;
    if (log?.origin !== this.#keeper?.log.origin) {
      this.#releaseFolder();
      this.#keeper = log && new TreeKeeper(log, services, this.#released);
    }
    // A log that was switched off never continues: the next one has another origin.
    if (!config.settings.proofs && configs.some(({ settings }) => settings.proofs))
      this.#removeTree();
    const keeper = this.#keeper;
    if (keeper !== undefined && membership !== undefined) {
      const parts = { keeper, membership, services, waits: new Waits(services.timers) };
      const [witness, startFetch] = [createWitness(parts), createStartFetch(parts)];
      const collector = createCollector(parts, witness);
      this.#consenter = { waits: parts.waits, witness, collector, startFetch };
      keeper.onStartNeeded = () => void startFetch.run();
    }
    keeper?.follow();
  }

  tick(): void {
    if (this.#postponedEpoch !== undefined) this.onEpoch(...this.#postponedEpoch);
  }

  /** False if no correct orderer sends this frame. */
  onFrame(peer: number, frame: Uint8Array): boolean {
    const message = decodeMessage(frame);
    if (message === undefined) return false;
    const consenter = this.#consenter;
    if ('start' in message) consenter?.startFetch.onOffer(peer, message);
    else if ('signature' in message) consenter?.collector.onCosignature(peer, message);
    else consenter?.witness.onRequest(peer, message);
    return true;
  }

  async readCheckpoint(): Promise<string | Refusal> {
    const checkpoint = await this.#collect(this.#services.store.height);
    return isRefusal(checkpoint) ? checkpoint : checkpoint.note;
  }

  async proveEntry(place: Place): Promise<EntryProof | Refusal> {
    const proved = await this.#prove([place]);
    if (isRefusal(proved)) return proved;
    const { entries, paths, checkpoint } = proved;
    return isRefusal(entries[0]) ? entries[0] : { ...entries[0]!, path: paths[0]!, checkpoint };
  }

  async proveEntries(places: readonly Place[]): Promise<EntriesProof | Refusal> {
    const proved = await this.#prove(places);
    if (isRefusal(proved)) return proved;
    const { paths, ...batch } = proved;
    return batch;
  }

  async #prove(places: readonly Place[]): Promise<ProvedEntries | Refusal> {
    const [keeper, { store, crypto }] = [this.#keeper, this.#services];
    if (keeper === undefined) return this.#refusal;
    const refusals = places.map(({ block }): Refusal | undefined => {
      if (block >= store.height) return unavailable(`Block ${block} is not stored yet.`);
      if (block >= keeper.log.block) return undefined;
      const why = `The log begins with block ${keeper.log.block}, and the transaction is in block ${block}.`;
      return { refusal: 'not-logged', why };
    });
    const blocks = places.filter((_, row) => !refusals[row]).map(({ block }) => block);
    if (blocks.length === 0) return refusals[0]!;
    const checkpoint = await this.#collect(Math.max(...blocks) + 1);
    if (isRefusal(checkpoint)) return checkpoint;
    return keeper.read(checkpoint.height, async (tree): Promise<ProvedEntries | Refusal> => {
      const { firstBlock } = tree.state;
      const why = `This orderer has no hashes before block ${firstBlock}.`;
      const firstIndexes = new Map<BlockNumber, number>();
      const entries: EntriesProof['entries'][number][] = [];
      for (const [row, { block, index: indexInBlock }] of places.entries()) {
        if (refusals[row] !== undefined || block < firstBlock) {
          entries.push(refusals[row] ?? { refusal: 'pruned', why });
          continue;
        }
        if (!firstIndexes.has(block)) firstIndexes.set(block, await tree.sizeBefore(block));
        const index = firstIndexes.get(block)! + indexInBlock;
        // A copy, because a view would take its whole tile to another thread.
        entries.push({ index, entry: Uint8Array.from(await tree.readEntryBytes(index)) });
      }
      const found = entries.filter((each) => 'index' in each);
      const hashes = await tree
        .atSize(checkpoint.size)
        .siblingHashes(found.map(({ index }) => index));
      const paths = attempt(() => openBatch(crypto.sha256, found, hashes, checkpoint));
      if (paths === undefined)
        throw new DamagedTileError(
          `the tiles above entry ${found[0]?.index} contradict each other`,
        );
      return { checkpoint: checkpoint.note, hashes, entries, paths };
    });
  }

  async readTile(tile: Tile): Promise<Uint8Array | Refusal> {
    if (this.#keeper === undefined) return this.#refusal;
    const stored = { ...tile, level: tile.level === 'entries' ? 0 : tile.level };
    return this.#keeper.read(this.#services.store.height, async (tree) => {
      const { firstIndex, size } = tree.state;
      const found = tree.findTile(stored);
      if (found === 'missing') return { refusal: found, why: `The log has ${size} entries.` };
      if (found === 'pruned')
        return { refusal: found, why: `This orderer has no hashes before entry ${firstIndex}.` };
      if (tile.level !== 'entries') return tree.readHashes(stored);
      return bundleEntries(await tree.readItems(stored));
    });
  }

  /** The encoded start of the tree at this block, for a summary. Empty if there is no log. */
  async readStart(block: BlockNumber): Promise<Uint8Array | Refusal> {
    const keeper = this.#keeper;
    if (keeper === undefined) return this.#refusal === switchedOff ? empty : this.#refusal;
    const start = await keeper.read(block, async (tree) =>
      block < tree.state.firstBlock
        ? unavailable(`The Merkle tree begins only at block ${tree.state.firstBlock}.`)
        : encodeState(await tree.startAt(block)),
    );
    // A damaged tree stays in use while no other orderer supplies a start, but it must not keep blocks from being pruned.
    const signed = isRefusal(start) && keeper.hasTree && keeper.needsStart && keeper.signedStart;
    if (signed) await keeper.install(signed);
    return start;
  }

  /** Resolves when the blocks before `oldest` are not needed for the tree any more. */
  async beforePruning(oldest: BlockNumber): Promise<void> {
    await this.#keeper?.saveUpTo(oldest);
  }

  /**
   * The entries of pruned blocks are needed to compare old checkpoints, so they are deleted only under a limit of the
   * disk. `blockBytes`: what that limit leaves for blocks.
   */
  async afterPruning(blockBytes: number): Promise<void> {
    await this.#keeper?.prune(prunedEntriesShare * Math.max(0, blockBytes));
  }

  /** Why the tree is damaged; undefined if it is intact, or the channel has none. */
  async check(): Promise<string | undefined> {
    if (this.#keeper !== undefined) return this.#keeper.check();
    return this.#refusal === switchedOff ? undefined : this.#refusal.why;
  }

  async close(): Promise<void> {
    this.#consenter?.waits.close();
    this.#consenter = this.#postponedEpoch = undefined;
    this.#releaseFolder();
    this.#refusal = unavailable('The channel is stopping.');
    await this.#released;
  }

  /** If an epoch ends meanwhile, the consenters of the next one are asked. */
  async #collect(height: number): Promise<SignedCheckpoint | Refusal> {
    for (let count = 1; ; count++) {
      if (this.#keeper === undefined) return this.#refusal;
      if (this.#consenter === undefined) return unavailable('This orderer is not a consenter.');
      const result = await this.#consenter.collector.collect(height);
      if (!isRefusal(result) || count === attemptsMax) return result;
    }
  }

  #releaseFolder(): void {
    this.#released = this.#keeper?.close() ?? this.#released;
    this.#keeper = undefined;
  }

  #removeTree(): void {
    const { home, log } = this.#services;
    this.#released = this.#released
      .then(() => new TreeFiles(home).removeAll())
      .catch(({ message: why }: Error) =>
        log({ level: 'warn', message: 'Merkle tree not deleted', why }),
      );
  }
}
