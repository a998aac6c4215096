/**
 * Replaces damaged blocks of the ledger by copies from other orderers. A copy is accepted if it is
 * signed by a quorum and fits the hashes that the ledger still has. The store never returns a damaged
 * block; a reader can await its repair with `waitForRepair`.
 *
 * Every peer is asked for every damaged block, each at its own pace, and the first valid copy counts. So a peer
 * that is slow, refuses or lies delays no other one. The cost is that a block may arrive from all of them.
 */

import { lastConfigOf } from '../../client/light/configs.ts';
import { blockBytesLimit } from '../../ledger/config/limits.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import type { AuditedBlock } from '../../ledger/verify/audit.ts';
import type { ReplicaId } from '../consensus/types.ts';
import { ByteWriter } from '../encoding/bytes.ts';
import { frameKinds } from '../encoding/frame-kinds.ts';
import type { Services } from '../services/services.ts';
import type { Transport } from '../transport/transport.ts';
import {
  mayHaveRaftBlocks,
  type VerificationContext,
  verifyCopy,
} from '../verification/received-blocks.ts';
import type { BlockSource } from './download.ts';
import { type BlockRange, blocksPerResponseMax, decodeBlocksResponse } from './peer-source.ts';

type RepairContext = VerificationContext & Pick<Services, 'store' | 'log'>;

export type BlockRepairDependencies = RepairContext &
  Pick<Services, 'onFatal'> & {
    readonly transport: Pick<Transport, 'send'>;
    readonly peers: readonly ReplicaId[];
  };

/**
 * After this time a request is repeated, but a later response still counts. The time doubles with each repetition, or a
 * slow link would fill with copies of the same blocks.
 */
const timeoutTicks = { first: 50, max: 800 };
/** The pause of a peer that has been asked for all damaged blocks. */
const retryTicks = 100;

/** A peer is asked for the damaged blocks in ascending order, so that each config comes before its blocks. */
type Source = {
  next: BlockNumber;
  /** The first block of the request that it has not answered. */
  requested: BlockNumber | undefined;
  waitTicks: number;
  timeoutTicks: number;
};

export class BlockRepair {
  /** Resolves when the first reader waits for a repair. */
  readonly firstWait: Promise<void>;
  /** Stops repairing, so that another instance can take over. */
  readonly close: () => void;
  readonly #dependencies: BlockRepairDependencies;
  readonly #sources = new Map<ReplicaId, Source>();
  /** The damaged blocks that the log has. */
  readonly #reported = new Set<BlockNumber>();
  /** The blocks whose copies are being written. */
  readonly #writing = new Set<BlockNumber>();
  readonly #readers = new Set<{ readonly number: BlockNumber; readonly resume: () => void }>();
  #onFirstWait = (): void => {};
  /** Since a block was last found damaged, or repaired. */
  #stillTicks = 0;

  constructor(dependencies: BlockRepairDependencies) {
    const { store, peers } = dependencies;
    this.#dependencies = dependencies;
    this.firstWait = new Promise((resolve) => {
      this.#onFirstWait = resolve;
    });
    for (const peer of peers)
      this.#sources.set(peer, {
        next: 0,
        requested: undefined,
        waitTicks: 0,
        timeoutTicks: timeoutTicks.first,
      });
    this.close = store.onDamage((number, why) => this.#onDamage(number, why));
    // The start of the orderer has found these, or the previous epoch.
    for (const [number, why] of store.damagedBlocks) this.#onDamage(number, why);
    for (const number of dependencies.configs.unreadableBlocks) this.#reported.add(number);
  }

  /** False if the repair has come to a halt. A block that no peer has must not keep the channel busy. */
  get isBusy(): boolean {
    return this.#reported.size > 0 && this.#stillTicks < retryTicks;
  }

  /** A damaged block without which the channel cannot go on. */
  get awaitedBlock(): BlockNumber | undefined {
    const [reader] = this.#readers;
    return reader?.number;
  }

  /** Resolves when the block is worth another read: it was repaired or pruned, or some time has passed. */
  waitForRepair(number: BlockNumber): Promise<void> {
    if (!needsCopy(this.#dependencies, number)) return Promise.resolve();
    this.#onFirstWait();
    return new Promise((resume) => this.#readers.add({ number, resume }));
  }

  tick(): void {
    if (this.#reported.size === 0) return;
    if (++this.#stillTicks % retryTicks === 0) this.#onStandstill();
    // Copies must not arrive faster than the disk takes them.
    if (this.#writing.size > 0) return;
    for (const [peer, source] of this.#sources)
      if (--source.waitTicks <= 0) this.#request(peer, source);
  }

  #onDamage(number: BlockNumber, why: string): void {
    if (this.#reported.has(number)) return;
    const { store, log } = this.#dependencies;
    log({ level: 'warn', message: 'damaged block found', number, why });
    this.#reported.add(number);
    this.#stillTicks = 0;
    for (const source of this.#sources.values()) {
      source.next = Math.min(source.next, number);
      if (this.#reported.size === 1) source.timeoutTicks = timeoutTicks.first;
      source.waitTicks =
        source.requested === undefined ? 0 : Math.min(source.waitTicks, source.timeoutTicks);
    }
    // Damage often affects adjacent blocks, and one request can fetch many. Reading them reports
    // their damage; it is rejected only if the store is closed.
    for (const adjacent of [number - 1, number + 1]) {
      if (adjacent >= 0 && !this.#reported.has(adjacent)) store.block(adjacent).catch(() => {});
    }
  }

  #onStandstill(): void {
    for (const number of this.#reported)
      if (!needsCopy(this.#dependencies, number)) this.#reported.delete(number);
    this.#resumeReaders();
    const [number] = this.#reported;
    // The interval of this line doubles.
    if (number === undefined || !Number.isInteger(Math.log2(this.#stillTicks / retryTicks))) return;
    const message = 'block repair failed: no peer returned a valid copy';
    this.#dependencies.log({ level: 'error', message, number, blocks: this.#reported.size });
  }

  #resumeReaders(): void {
    for (const { resume } of this.#readers) resume();
    this.#readers.clear();
  }

  #request(peer: ReplicaId, source: Source): void {
    const range = findDamagedRange(this.#dependencies, source.next);
    if (range === undefined) {
      [source.next, source.requested, source.waitTicks] = [0, undefined, retryTicks];
      return;
    }
    const request = new ByteWriter(16).u64(range.from).u64(range.to).finish();
    source.next = range.from;
    if (!this.#dependencies.transport.send(peer, frameKinds.blocksRequest, request)) return;
    if (source.requested !== undefined)
      source.timeoutTicks = Math.min(2 * source.timeoutTicks, timeoutTicks.max);
    [source.requested, source.waitTicks] = [range.from, source.timeoutTicks];
  }

  /** Frame `blocksResponse`. False if no correct peer sends it; undefined if these were not requested. */
  onBlocksResponse(peer: ReplicaId, bytes: Uint8Array): boolean | undefined {
    const source = this.#sources.get(peer);
    if (source?.requested === undefined) return undefined;
    const response = decodeBlocksResponse(bytes);
    if (response?.from !== source.requested) return undefined;
    const { configs, log, onFatal } = this.#dependencies;
    // A refusal counts for one block. The peer may have pruned it, and have the next one.
    if (source.next === response.from) source.next += 1;
    [source.requested, source.waitTicks] = [undefined, 0];
    const copies = verifyCopies(this.#dependencies, response.from, response.blocks, this.#writing);
    if (typeof copies === 'string') {
      const message = 'block repair: a peer returned an invalid block';
      log({ level: 'warn', message, why: copies });
      source.waitTicks = retryTicks;
      return mayHaveRaftBlocks(configs.at(response.from));
    }
    for (const copy of copies) this.#write(source, copy).catch(onFatal);
    return true;
  }

  async #write(source: Source, copy: AuditedBlock): Promise<void> {
    const { number } = copy.newBlock;
    this.#writing.add(number);
    if (await restore(this.#dependencies, copy)) {
      this.#reported.delete(number);
      this.#stillTicks = 0;
    } else source.waitTicks = retryTicks;
    this.#writing.delete(number);
    if (this.#writing.size === 0) this.#resumeReaders();
  }
}

/** New blocks wait for `repairFrom`. So it returns after this many refusals, and the next call continues there. */
const refusalsPerCall = 16;
const nextByChain = new WeakMap<BlockSource, BlockNumber>();

/**
 * Asks the public chain of another orderer for the damaged blocks, for an orderer that has no peers. Rejects if a
 * copy is invalid, or a config stays unknown: later blocks cannot be verified without it.
 */
export async function repairFrom(context: RepairContext, chain: BlockSource): Promise<void> {
  const { configs } = context;
  for (let refusals = 0; refusals < refusalsPerCall;) {
    const range = findDamagedRange(
      context,
      configs.unreadableBlocks[0] ?? nextByChain.get(chain) ?? 0,
    );
    nextByChain.set(chain, range === undefined ? 0 : range.from + 1);
    if (range === undefined) return;
    const { from, to } = range;
    const read = (first: BlockNumber, count: number) =>
      chain.blocks(first, count, 2 * blockBytesLimit).catch(() => []);
    await restoreAll(context, from, await read(from, to - from));
    // If the chain has pruned that block, a later one of the same epoch proves that it has no config.
    for (let last = configs.unreadableBlocks.at(-1)!; configs.unreadableBlocks.includes(from);) {
      const blocks = last > from ? await read(last, 1) : [];
      const lastConfig = blocks[0] && lastConfigOf(blocks[0]);
      if (lastConfig === undefined) throw new Error(`it has no copy of block ${from}`);
      await restoreAll(context, last, blocks);
      last = Math.min(last, lastConfig) - 1;
    }
    if (needsCopy(context, from)) refusals += 1;
  }
}

async function restoreAll(
  context: RepairContext,
  from: BlockNumber,
  blocks: readonly Uint8Array[],
): Promise<void> {
  const copies = verifyCopies(context, from, blocks);
  if (typeof copies === 'string') throw new Error(copies);
  for (const copy of copies) await restore(context, copy);
}

/** A block that the disk can read again still needs one, if its config was not read at the start. */
const needsCopy = ({ store, configs }: RepairContext, number: BlockNumber): boolean =>
  store.damagedBlocks.has(number) || configs.unreadableBlocks.includes(number);

/** The first damaged block from `first` on, and those that directly follow it and fit into one response. */
function findDamagedRange(context: RepairContext, first: BlockNumber): BlockRange | undefined {
  let from = first;
  if (!needsCopy(context, first)) {
    from = Number.POSITIVE_INFINITY;
    for (const numbers of [context.store.damagedBlocks.keys(), context.configs.unreadableBlocks])
      for (const number of numbers) if (number > first) from = Math.min(from, number);
    if (from === Number.POSITIVE_INFINITY) return undefined;
  }
  let to = from + 1;
  while (needsCopy(context, to) && to - from < blocksPerResponseMax) to += 1;
  return { from, to };
}

/** Verifies the needed ones of consecutive blocks, as far as their configs are known. Returns the first error as a string. */
function verifyCopies(
  context: RepairContext,
  from: BlockNumber,
  blocks: readonly Uint8Array[],
  ignored?: ReadonlySet<BlockNumber>,
): AuditedBlock[] | string {
  const copies = new Map<BlockNumber, AuditedBlock>();
  const mayHaveConfig = (number: BlockNumber): boolean =>
    (copies.get(number)?.head.config.block ?? number) === number;
  for (const [i, bytes] of blocks.entries()) {
    const number = from + i;
    if (!needsCopy(context, number) || ignored?.has(number)) continue;
    // A block that names the known config needs no earlier one, which all orderers may have pruned.
    const namesKnownConfig = lastConfigOf(bytes) === context.configs.at(number).block;
    if (!namesKnownConfig && context.configs.unreadableBlocksFor(number).some(mayHaveConfig)) break;
    // A copy of the bytes, because the config in a block keeps views of them.
    const copy = verifyCopy(
      context,
      number,
      new Uint8Array(bytes),
      copies.get(number - 1)?.newBlock,
    );
    if (typeof copy === 'string') return copy;
    copies.set(number, copy);
  }
  return [...copies.values()];
}

/** False if the copy was not written. The block then stays damaged, and is requested again. */
async function restore(context: RepairContext, { newBlock, head }: AuditedBlock): Promise<boolean> {
  const { configs, store, log } = context;
  const { number } = newBlock;
  if (!needsCopy(context, number)) return true;
  try {
    await store.repair(newBlock);
  } catch (error) {
    log({ level: 'error', message: 'block repair failed', number, why: (error as Error).message });
    return false;
  }
  configs.markRepaired(number, head.config);
  log({ level: 'info', message: 'damaged block repaired', number });
  return true;
}
