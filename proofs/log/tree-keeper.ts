/**
 * Keeps the Merkle tree of a log in step with the ledger. It adds blocks when they have become durable, and
 * newer ones when a reader asks for them. No stage of the channel waits for it, and none of its errors ends
 * the channel: the tree follows from the blocks, and is built again if it is lost or damaged.
 */
import { headerHash, parseRawDataBlock } from '../../ledger/block.ts';
import { readSignedValue } from '../../ledger/block-record.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { whenDurable } from '../../ledger/store/when-durable.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import type { LogIdentity } from '../chain-policy.ts';
import { type Refusal, unavailable } from '../log-reads.ts';
import type { LogServices } from './services.ts';
import { StoredTree } from './stored-tree.ts';
import { checkTile, fullTilesOf } from './tree-check.ts';
import { DamagedTileError, TreeFiles } from './tree-files.ts';
import { decodeState, startOf, type TreeState } from './tree-state.ts';

/** What one step adds. The channel's thread copies these blocks, and readers wait for the step. */
const step = { blocksMax: 256, bytes: 1 << 20 } as const;
/** A reader takes this many steps itself. If they do not suffice, the tree is being rebuilt. */
const readerStepsMax = 64;
/** The tree is saved after this many bytes of blocks, which is what a crash makes it read again. */
const unsavedBytesMax = 64 << 20;
/** If no orderer repairs a block in this time, all may have pruned it. The tree then gets a start after it. */
const repairWaitMs = 10_000;

/** Blocks cannot be pruned, because the tree would need them after a crash. */
export class UnsavedTreeError extends Error {}

export class TreeKeeper {
  readonly log: LogIdentity;
  readonly #services: LogServices;
  readonly #files: TreeFiles;
  readonly #unsubscribe: () => void;
  #tree: StoredTree | undefined;
  #isHeadRead = false;
  /** A ledger that has lost its end gets it back from other orderers. At this height the stored tree may fit again. */
  #awaitedHeight = Number.POSITIVE_INFINITY;
  /** A damaged tree stays in use until it is replaced, because most of its tiles are intact. */
  #isDamaged = false;
  #savedHeight = 0;
  #unsavedBytes = 0;
  /** Since when the next block cannot be read, and the last block that stayed so. */
  #unreadableSinceMs: number | undefined;
  #lostBlock = -1;
  /** Why the last step has failed. */
  #problem: string | undefined;
  /** Each use of the tree waits for the one before. */
  #lastUse: Promise<unknown>;
  #isFollowing = false;
  #isClosed = false;
  /** Called whenever a step finds that the tree could use a start. */
  onStartNeeded: (() => void) | undefined;

  /** It uses its folder only after `folderReleased`. */
  constructor(log: LogIdentity, services: LogServices, folderReleased: Promise<unknown>) {
    this.log = log;
    this.#services = services;
    this.#files = new TreeFiles(services.home);
    this.#lastUse = folderReleased;
    this.#unsubscribe = services.store.onDurable(() => this.follow());
  }

  /** The tree has the blocks below this height. */
  get height(): number {
    return this.#tree?.state.height ?? 0;
  }

  /** True if the tree is lost or damaged, and the blocks from which it could be built again are pruned. */
  get needsStart(): boolean {
    const isLost =
      this.#isHeadRead &&
      (this.#tree === undefined || this.#isDamaged || this.height <= this.#lostBlock);
    return isLost && this.earliestStart > this.log.block;
  }

  /** The ledger has all blocks from this one on. */
  get earliestStart(): BlockNumber {
    return Math.max(this.#services.store.oldest, this.#lostBlock + 1);
  }

  get hasTree(): boolean {
    return this.#tree !== undefined;
  }

  get signedStart(): TreeState | undefined {
    const bytes = this.#services.getSignedStart?.();
    const start = bytes && decodeState(bytes);
    return start && equalBytes(start.logHash, this.log.blockHash) ? start : undefined;
  }

  /** True if the ledger has this block, and the tree needs a start or begins only after it. */
  canUseStart(block: BlockNumber): boolean {
    const { height } = this.#services.store;
    if (block <= this.log.block || block < this.earliestStart || block >= height) return false;
    return this.needsStart || block < (this.#tree?.state.firstBlock ?? 0);
  }

  /** Adds the durable blocks in the background. */
  follow(): void {
    if (this.#isFollowing) return;
    this.#isFollowing = true;
    void this.#reach(() => this.#services.store.durableHeight).then(() => {
      this.#isFollowing = false;
    });
  }

  /** Calls `read` with a tree that has the blocks below this height, which the ledger has. */
  async read<T>(height: number, read: (tree: StoredTree) => Promise<T>): Promise<T | Refusal> {
    await this.#reach(() => height, readerStepsMax);
    return this.#use(async () => {
      if (this.#tree !== undefined && this.height >= height) return read(this.#tree);
      const progress = `it has reached block ${this.height} of ${height}`;
      return unavailable(`The Merkle tree is not complete: ${this.#problem ?? progress}.`);
    });
  }

  /** Replaces the tree by one that continues from a start, which the caller trusts. */
  async install(start: TreeState): Promise<void> {
    await this.#use(async () => {
      if (!this.canUseStart(start.height)) return;
      await this.#begin(start);
      await this.#save();
      this.#services.log({ level: 'info', message: 'Merkle tree fetched', block: start.height });
    });
    this.follow();
  }

  /** Makes the tree durable up to this block, so that the earlier ones can be pruned. Rejects if that fails. */
  async saveUpTo(oldest: BlockNumber): Promise<void> {
    if (this.#savedHeight >= oldest) return;
    await this.#reach(() => oldest);
    if (this.height < this.earliestStart && this.needsStart) return;
    const refusal = await this.read(oldest, () => this.#save());
    if (refusal !== undefined) throw new UnsavedTreeError(refusal.why);
  }

  /** Deletes the entries of pruned blocks, except for this many bytes of the newest ones. */
  async prune(keptBytes: number): Promise<void> {
    await this.#use(async () => {
      await whenDurable(this.#services.store, this.height);
      await this.#tree?.prune(this.#services.store.oldest, keptBytes);
    });
  }

  /** Reads the tree from the disk. Returns why it is damaged or not complete; its repair has then begun. */
  async check(): Promise<string | undefined> {
    await this.#use(() => this.#files.makeFolder());
    const state = await this.read(this.#services.store.durableHeight, async (tree) => {
      if (this.#isDamaged) return unavailable('Other orderers must supply its start.');
      const head = await this.#files.readHead();
      const { logHash, firstIndex } = tree.state;
      const isOwn = head && equalBytes(head.logHash, logHash) && head.firstIndex === firstIndex;
      if (isOwn ? head.height >= this.#savedHeight : this.#savedHeight === 0) return tree.state;
      await this.#save();
      return unavailable('Its head is missing, damaged or an older version.');
    });
    if ('refusal' in state) return state.why;
    for (const tile of fullTilesOf(state)) {
      const refusal = await this.read(0, (tree) => checkTile(this.#services, tree, tile));
      if (refusal !== undefined) return refusal.why;
    }
    return undefined;
  }

  /** Resolves when the folder is released. */
  close(): Promise<unknown> {
    if (this.#isClosed) return this.#lastUse;
    void this.#use(async () => {
      const isDurable = this.height <= this.#services.store.durableHeight;
      if (this.#unsavedBytes > 0 && isDurable) await this.#save();
    });
    this.#isClosed = true;
    this.#unsubscribe();
    return this.#lastUse;
  }

  #use<T>(action: () => Promise<T>): Promise<T | Refusal> {
    if (this.#isClosed) return Promise.resolve(unavailable('The channel is stopping.'));
    const result = this.#lastUse.then(action).catch((error: Error) => {
      this.#report(error.message);
      if (error instanceof DamagedTileError) {
        this.#isDamaged = true;
        this.follow();
      }
      return unavailable(`The Merkle tree cannot be used: ${error.message}.`);
    });
    this.#lastUse = result;
    return result;
  }

  async #reach(getHeight: () => number, stepsMax = Number.POSITIVE_INFINITY): Promise<void> {
    for (let steps = 0; steps < stepsMax; steps++)
      if ((await this.#use(() => this.#step(getHeight()))) !== true) return;
  }

  /** True if it has changed the tree, so that another step may be due. */
  async #step(height: number): Promise<boolean> {
    const { store } = this.#services;
    if (!this.#isHeadRead || store.height >= this.#awaitedHeight) await this.#readHead();
    if (this.#tree !== undefined && !this.#fitsLedger(this.#tree.state)) this.#discard();
    if (this.needsStart) {
      if (this.#tree === undefined)
        this.#report('its first blocks are pruned, so other orderers must supply its start');
    } else if (this.#tree === undefined || this.#isDamaged)
      await this.#begin(startOf(this.log.blockHash, this.log.block));
    if (this.canUseStart(this.earliestStart)) this.onStartNeeded?.();
    const count = Math.min(height, store.height) - this.height;
    if (this.#tree === undefined || count <= 0) return false;
    await this.#addBlocks(this.#tree, Math.min(count, step.blocksMax));
    return true;
  }

  async #readHead(): Promise<void> {
    const state = await this.#files.readHead();
    [this.#isHeadRead, this.#awaitedHeight] = [true, Number.POSITIVE_INFINITY];
    if (state === undefined || !equalBytes(state.logHash, this.log.blockHash)) return;
    this.#tree = new StoredTree(this.#files, this.#services.crypto.sha256, state);
    this.#savedHeight = state.height;
  }

  /** False if the ledger was replaced, has lost blocks of the tree, or has skipped the next one. */
  #fitsLedger({ height, size, tip }: TreeState): boolean {
    const { store } = this.#services;
    if (height < store.oldest || (height > store.height && size > 0)) return false;
    return height < store.height || tip === undefined || equalBytes(tip, store.tip);
  }

  #discard(): void {
    const { store, log } = this.#services;
    const why = `the ledger does not continue its ${this.height} blocks`;
    log({ level: 'info', message: 'Merkle tree discarded', why });
    if (this.height > store.height) this.#awaitedHeight = this.height;
    this.#tree = undefined;
    this.#savedHeight = 0;
  }

  async #begin(start: TreeState): Promise<void> {
    [this.#tree, this.#isDamaged, this.#savedHeight] = [undefined, false, 0];
    this.#awaitedHeight = Number.POSITIVE_INFINITY;
    await this.#files.removeAll();
    await this.#files.makeFolder();
    this.#tree = new StoredTree(this.#files, this.#services.crypto.sha256, start);
  }

  async #addBlocks(tree: StoredTree, countMax: number): Promise<void> {
    const { store, crypto, treeHasher } = this.#services;
    const { height, tip } = tree.state;
    // Nothing is awaited between a peek and `makeEntries`, which has read the blocks when it returns.
    const recent = this.#peekBlocks(height, countMax);
    const stored = recent.length > 0 ? recent : await store.blocks(height, countMax, step.bytes);
    if (stored.length === 0) this.#failAt(height);
    this.#unreadableSinceMs = undefined;
    const blocks = stored.map((bytes) => parseRawDataBlock(bytes)!);
    if (tip !== undefined && !equalBytes(tip, blocks[0]!.header.previousHash))
      return this.#discard();
    const last = Uint8Array.from(headerHash(crypto.sha256, blocks.at(-1)!.header));
    const entries = await treeHasher.makeEntries(
      blocks.map(({ header, data, metadata }) => ({
        block: header.number,
        timeMs: readSignedValue(metadata).timeMs,
        data,
      })),
    );
    await tree.append(treeHasher, entries, { height: height + blocks.length, tip: last });
    for (const { length } of stored) this.#unsavedBytes += length;
    if (this.#unsavedBytes >= unsavedBytesMax) await this.#save();
    this.#problem = undefined;
  }

  #failAt(block: BlockNumber): never {
    const { configs, store, timers } = this.#services;
    this.#unreadableSinceMs ??= timers.nowMs();
    const mayBePruned = configs.upTo(store.height).at(-1)?.settings.pruning === 'allowed';
    if (mayBePruned && timers.nowMs() - this.#unreadableSinceMs >= repairWaitMs)
      this.#lostBlock = block;
    throw new Error(`block ${block} cannot be read`);
  }

  /** Views of the next blocks, as far as they are in memory. Copies would cost more than their hashes. */
  #peekBlocks(from: BlockNumber, countMax: number): Uint8Array[] {
    const blocks: Uint8Array[] = [];
    for (let bytes = 0; blocks.length < countMax && bytes < step.bytes;) {
      const block = this.#services.store.peekBlock(from + blocks.length);
      if (block === undefined) break;
      blocks.push(block);
      bytes += block.length;
    }
    return blocks;
  }

  async #save(): Promise<void> {
    // After a crash, the ledger must still have the blocks of the saved tree.
    await whenDurable(this.#services.store, this.height);
    try {
      await this.#tree?.save();
    } catch (error) {
      // A failed sync may have lost tiles, so the tree continues from the last head.
      [this.#tree, this.#isHeadRead] = [undefined, false];
      throw error;
    }
    [this.#savedHeight, this.#unsavedBytes] = [this.height, 0];
  }

  #report(why: string): void {
    if (why !== this.#problem && !this.#isClosed)
      this.#services.log({ level: 'warn', message: 'Merkle tree not complete', why });
    this.#problem = why;
  }
}
