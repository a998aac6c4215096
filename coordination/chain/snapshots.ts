/**
 * The folder of snapshots. Several gateways may share it. Without a snapshot, a gateway applies the
 * chain from its beginning. If the orderers prune, snapshots are the only way to rebuild the tree: the
 * newest one is then kept within the blocks that every orderer must store, whatever its limits are.
 */
import { mkdir, readdir, rename, rm, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { messageOf } from '../../base/attempt.ts';
import { AppliedChain, type ChainPosition } from './applied-chain.ts';
import {
  allowsPruning,
  chainStart,
  dueShare,
  type Position,
  positionOf,
  shareOfKeptBlocks,
} from './kept-blocks.ts';
import type { Log } from './log.ts';
import {
  type Credentials,
  readSnapshot,
  readSnapshotPosition,
  writeSnapshot,
} from './snapshot-file.ts';

export type SnapshotOptions = {
  /** Without it, no snapshots are written or read. */
  readonly snapshotFolder?: string | undefined;
  /**
   * A snapshot is written after this many bytes of blocks, or after a quarter of the size that the tree
   * had at the last one if that is more. Gateways with the same value write theirs after the same
   * blocks. Default: 16 MiB.
   */
  readonly snapshotBytes?: number | undefined;
};

const snapshotsKept = 3;
/** An unfinished file of this age belongs to no running gateway. */
const abandonedMs = 3_600_000;

/** How often `check` runs. */
const checkIntervalMs = 10_000;

const namePattern = /^zxid-(\d{16})-height-(\d{16})\.snapshot$/;
const digits = (number: number): string => String(number).padStart(16, '0');

export const snapshotName = ({ state, head }: AppliedChain): string =>
  `zxid-${digits(state.zxid)}-height-${digits(head.height)}.snapshot`;

/** Writes the state as it is at the time of this call, under the name that `Snapshots.load` looks for. */
export async function saveSnapshot(
  folder: string,
  appliedChain: AppliedChain,
  credentials: Credentials,
): Promise<{ readonly file: string; readonly digest: string }> {
  const file = join(folder, snapshotName(appliedChain));
  return { file, digest: await writeSnapshot(file, appliedChain, credentials) };
}

/** The tree when a gateway last stopped. `load` ignores it, so that all gateways go on writing theirs after the same blocks. */
export const lastStopName = 'last-stop.snapshot';

export class Snapshots {
  /** The last one that was written or read at the start. */
  newest:
    | (Position & { readonly zxid: number; readonly digest: string; readonly file: string })
    | undefined;
  /** Number of snapshots that could not be written. */
  failures = 0;
  /** True if the orderers may prune blocks that the newest snapshot needs. */
  isOutdated = false;
  readonly #folder: string | undefined;
  readonly #bytesMin: number;
  readonly #credentials: Credentials;
  readonly #log: Log;
  #treeBytesAtLast = 0;
  /** Where the last snapshot was due, whether it was written or not. */
  #lastDue: Position = chainStart;
  #writing: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: SnapshotOptions, credentials: Credentials, log: Log) {
    this.#folder = options.snapshotFolder;
    this.#bytesMin = options.snapshotBytes ?? 16 << 20;
    this.#credentials = credentials;
    this.#log = log;
  }

  /** The newest valid snapshot below this zxid, or else the beginning of the chain. */
  async load(zxidEnd = Number.POSITIVE_INFINITY): Promise<AppliedChain> {
    // A snapshot of an abandoned chain may have a higher zxid than the one that was fetched to get past it.
    const heightOf = (name: string): number => Number(namePattern.exec(name)?.[2] ?? 0);
    for (const name of (await this.#list()).sort((a, b) => heightOf(b) - heightOf(a))) {
      const [, zxid] = namePattern.exec(name) ?? [];
      if (zxid === undefined || Number(zxid) >= zxidEnd) continue;
      const file = join(this.#folder!, name);
      try {
        const { appliedChain, digest } = await readSnapshot(file, this.#credentials);
        if (zxidEnd === Number.POSITIVE_INFINITY) {
          this.#lastDue = positionOf(appliedChain);
          this.newest = { ...this.#lastDue, zxid: appliedChain.state.zxid, digest, file };
          this.#treeBytesAtLast = appliedChain.state.tree.bytes;
        }
        return appliedChain;
      } catch (error) {
        this.#log({ level: 'warn', message: 'snapshot not used', file, why: messageOf(error) });
      }
    }
    return AppliedChain.initial(this.#credentials.crypto, this.#credentials.genesis);
  }

  /** Renames the snapshots of a chain that was abandoned. They may have the only copy of its writes. */
  async setAside(isAbandoned: (snapshot: ChainPosition) => Promise<boolean>): Promise<void> {
    for (const name of await this.#list()) {
      if (!namePattern.test(name) && name !== lastStopName) continue;
      const file = join(this.#folder!, name);
      const found = await readSnapshotPosition(file, this.#credentials).catch(() => undefined);
      if (found === undefined || !(await isAbandoned(found))) continue;
      const aside = `${file}.abandoned`;
      await rename(file, aside);
      this.#log({ level: 'warn', message: 'snapshot set aside', file: aside });
    }
  }

  /** Oldest first. */
  async #list(): Promise<string[]> {
    if (this.#folder === undefined) return [];
    return (await readdir(this.#folder).catch(() => [])).sort();
  }

  /** Call after each block. */
  onBlock(appliedChain: AppliedChain): void {
    const bytesSinceLast = appliedChain.byteCount - this.#lastDue.byteCount;
    const isDue =
      bytesSinceLast >= Math.max(this.#bytesMin, this.#treeBytesAtLast / 4) ||
      shareOfKeptBlocks(appliedChain, this.#lastDue, this.#treeBytesAtLast) >= dueShare;
    if (!isDue) return;
    this.#treeBytesAtLast = appliedChain.state.tree.bytes;
    this.#lastDue = positionOf(appliedChain);
    this.#startWriting(appliedChain);
  }

  /** Calls `check` at intervals, until `close`. */
  watch(appliedChain: AppliedChain): void {
    this.#timer = setInterval(() => void this.check(appliedChain), checkIntervalMs).unref();
  }

  /** If the orderers may prune, writes a snapshot again if the last one has failed or was deleted. */
  async check(appliedChain: AppliedChain): Promise<void> {
    if (!allowsPruning(appliedChain)) return;
    await this.#writing;
    const { newest } = this;
    // Another gateway with the same folder may have replaced the file with later ones.
    const isLost =
      newest !== undefined &&
      !(await this.#list()).some((name) => namePattern.test(name) && name >= basename(newest.file));
    if (this.#timer === undefined) return;
    if (isLost || (newest ?? chainStart).height < this.#lastDue.height) {
      // If the folder cannot be created, the write below fails and logs that.
      await this.open().catch(() => {});
      this.#startWriting(appliedChain);
      await this.#writing;
    }
    const isOutdated =
      (isLost && this.newest === newest) ||
      shareOfKeptBlocks(appliedChain, this.newest ?? chainStart, this.#treeBytesAtLast) >= 1;
    if (isOutdated && !this.isOutdated) {
      const why = 'the orderers may prune blocks without which this gateway cannot start again';
      this.#log({ level: 'error', message: 'no recent snapshot', folder: this.#folder, why });
    }
    this.isOutdated = isOutdated;
  }

  #startWriting(appliedChain: AppliedChain): void {
    if (this.#folder === undefined || this.#writing !== undefined) return;
    this.#writing = this.#write(this.#folder, appliedChain)
      .catch((error) => this.#onFailure(error))
      .finally(() => {
        this.#writing = undefined;
      });
  }

  #onFailure(error: unknown): void {
    this.failures++;
    this.#log({ level: 'warn', message: 'snapshot not written', why: messageOf(error) });
  }

  /**
   * Call when the gateway stops. Other transactions may then push all blocks of the service out of the chain,
   * and `verbatim coordination snapshot --accept-loss` continues from this file.
   */
  async writeLastStop(appliedChain: AppliedChain): Promise<void> {
    if (this.#folder === undefined || !allowsPruning(appliedChain) || appliedChain.state.zxid === 0)
      return;
    const file = join(this.#folder, lastStopName);
    await writeSnapshot(file, appliedChain, this.#credentials).catch((error) =>
      this.#onFailure(error),
    );
  }

  async #write(folder: string, appliedChain: AppliedChain): Promise<void> {
    const [zxid, position] = [appliedChain.state.zxid, positionOf(appliedChain)];
    const { height } = position;
    const { file, digest } = await saveSnapshot(folder, appliedChain, this.#credentials);
    this.newest = { ...position, zxid, digest, file };
    this.#log({ level: 'info', message: 'snapshot written', zxid, height, digest });
    await this.#removeOld(folder, file);
  }

  async #removeOld(folder: string, written: string): Promise<void> {
    const names = await this.#list();
    // Later ones are those of other gateways, or of an earlier chain: they do not replace this one.
    const snapshots = names.filter(
      (name) => namePattern.test(name) && join(folder, name) <= written,
    );
    for (const name of snapshots.slice(0, -snapshotsKept))
      await rm(join(folder, name), { force: true });
    for (const name of names.filter((each) => /\.snapshot\.[\w-]+\.unfinished$/.test(each))) {
      const stats = await stat(join(folder, name)).catch(() => undefined);
      if (stats && Date.now() - stats.mtimeMs > abandonedMs)
        await rm(join(folder, name), { force: true });
    }
  }

  /** Creates the folder. Rejects if that fails. */
  async open(): Promise<void> {
    if (this.#folder !== undefined) await mkdir(this.#folder, { recursive: true, mode: 0o700 });
  }

  /** Resolves when no snapshot is being written. */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.#timer = undefined;
    await this.#writing;
  }
}
