/**
 * The folder of snapshots. Several gateways may share it. A snapshot only saves time: without one, a
 * gateway applies the chain from its beginning.
 */
import { mkdir, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { describeError, type Log } from './log.ts';
import { Replica } from './replica.ts';
import { type Credentials, readSnapshot, writeSnapshot } from './snapshot-file.ts';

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

/** Verifying the certificate of a block takes as long as applying this many bytes. */
const certificateBytes = 4_096;
const snapshotsKept = 3;
/** An unfinished file of this age belongs to no running gateway. */
const abandonedMs = 3_600_000;

const namePattern = /^zxid-(\d{16})-height-\d{16}\.snapshot$/;
const digits = (number: number): string => String(number).padStart(16, '0');

export class Snapshots {
  /** The last one that was written or read at the start. */
  newest: { readonly zxid: number; readonly height: number; readonly digest: string } | undefined;
  readonly #folder: string | undefined;
  readonly #bytesMin: number;
  readonly #credentials: Credentials;
  readonly #log: Log;
  #bytesSinceLast = 0;
  #treeBytesAtLast = 0;
  #writing: Promise<void> | undefined;

  constructor(options: SnapshotOptions, credentials: Credentials, log: Log) {
    this.#folder = options.snapshotFolder;
    this.#bytesMin = options.snapshotBytes ?? 16 << 20;
    this.#credentials = credentials;
    this.#log = log;
  }

  /** The newest valid snapshot below this zxid, or else the beginning of the chain. */
  async load(zxidEnd = Number.POSITIVE_INFINITY): Promise<Replica> {
    for (const name of (await this.#list()).reverse()) {
      const [, zxid] = namePattern.exec(name) ?? [];
      if (zxid === undefined || Number(zxid) >= zxidEnd) continue;
      const file = join(this.#folder!, name);
      try {
        const { replica, digest } = await readSnapshot(file, this.#credentials);
        if (zxidEnd === Number.POSITIVE_INFINITY) {
          this.newest = { zxid: replica.state.zxid, height: replica.head.height, digest };
          this.#treeBytesAtLast = replica.state.tree.bytes;
        }
        return replica;
      } catch (error) {
        this.#log({ level: 'warn', message: 'snapshot not used', file, why: describeError(error) });
      }
    }
    return Replica.initial(this.#credentials.crypto, this.#credentials.genesis);
  }

  /** Oldest first. */
  async #list(): Promise<string[]> {
    if (this.#folder === undefined) return [];
    return (await readdir(this.#folder).catch(() => [])).sort();
  }

  /** Call after each block. */
  onBlock(replica: Replica, blockBytes: number): void {
    this.#bytesSinceLast += blockBytes + certificateBytes;
    if (this.#bytesSinceLast < Math.max(this.#bytesMin, this.#treeBytesAtLast / 4)) return;
    this.#bytesSinceLast = 0;
    this.#treeBytesAtLast = replica.state.tree.bytes;
    if (this.#folder === undefined || this.#writing !== undefined) return;
    this.#writing = this.#write(this.#folder, replica)
      .catch((error) =>
        this.#log({ level: 'warn', message: 'snapshot not written', why: describeError(error) }),
      )
      .finally(() => {
        this.#writing = undefined;
      });
  }

  async #write(folder: string, replica: Replica): Promise<void> {
    const [zxid, height] = [replica.state.zxid, replica.head.height];
    const file = join(folder, `zxid-${digits(zxid)}-height-${digits(height)}.snapshot`);
    const digest = await writeSnapshot(file, replica, this.#credentials);
    this.newest = { zxid, height, digest };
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
    await this.#writing;
  }
}
