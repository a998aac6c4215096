/**
 * Replays transaction logs over a snapshot, and finds out whether transactions are missing. The upper
 * half of a zxid is the epoch of a leader, and the lower half counts its transactions from 1 on.
 */

import { formatId } from '../wire/protocol.ts';
import { hasDigest } from './checksums.ts';
import type { SourceTree } from './source-tree.ts';
import { type LogFile, readLog } from './zookeeper-log.ts';
import type { ZooKeeperSnapshot } from './zookeeper-snapshot.ts';
import { parseTransaction, type SourceTransaction } from './zookeeper-transactions.ts';

export type ReplayStart = ZooKeeperSnapshot & {
  /** The snapshot has all transactions up to this one. */
  readonly zxid: number;
  /** True if there is no snapshot, and the tree is that of a new ZooKeeper. */
  readonly isInitial: boolean;
  /** Of later snapshots that cannot be read. The logs must have these transactions. */
  readonly requiredZxids: readonly number[];
};

const counterOf = (zxid: number): number => zxid % 2 ** 32;

export class Replay {
  readonly tree: SourceTree;
  /** The last transaction that the tree has completely. */
  zxid: number;
  transactionCount = 0;
  /** Where the newest log ends with a record that the server did not finish. */
  tornAt: string | undefined;
  readonly #start: ReplayStart;
  readonly #required: Set<number>;
  /** What the digest of the tree must be now, if ZooKeeper has said so. */
  #digest: number | undefined;
  /** The first sign that a transaction is missing. */
  #gap: string | undefined;
  /** Damage after the last record. It is harmless if the next record shows that none is missing. */
  #damage: string | undefined;

  constructor(start: ReplayStart) {
    this.tree = start.tree;
    this.zxid = start.zxid;
    this.#start = start;
    // The beginning of an epoch can name a snapshot, but is no transaction.
    this.#required = new Set(start.requiredZxids.filter((zxid) => counterOf(zxid) !== 0));
    if (start.newestZxid === start.zxid) this.#digest = start.digest;
  }

  /** Call with each log, oldest first. */
  applyLog(name: string, file: LogFile): void {
    for (const item of readLog(file)) {
      if (item.kind === 'record') this.#apply(name, parseTransaction(item.content));
      else if (item.kind === 'torn') this.tornAt = `${name} at byte ${item.at}`;
      else this.#damage ??= `${name} is damaged at byte ${item.at}`;
    }
  }

  #apply(name: string, { zxid, timeMs, type, writes, digest }: SourceTransaction): void {
    const damage = this.#damage;
    this.#damage = undefined;
    this.tornAt = undefined;
    if (zxid <= this.zxid) return;
    if (zxid !== this.zxid + 1 && (damage !== undefined || counterOf(zxid) !== 1)) {
      const range = `between ${formatId(this.zxid)} and ${formatId(zxid)}`;
      this.#gap ??= `${damage ?? `a log before ${name}, or a part of it, is missing`}: the transactions ${range} are lost`;
    }
    if (writes === undefined)
      this.#gap ??= `${name} has a transaction of type ${type} at ${formatId(zxid)} that this version cannot read`;
    for (const write of writes ?? []) {
      if (!this.tree.apply(write, zxid, timeMs) && this.#start.isInitial)
        this.#gap ??= `there is no snapshot, and ${name} changes nodes that no log creates`;
    }
    if (digest !== undefined || writes?.length !== 0) this.#digest = digest;
    this.zxid = zxid;
    this.transactionCount++;
    this.#required.delete(zxid);
  }

  /**
   * Call after the last log. `defect`: why the tree may not be the last state of that server.
   * `isVerified`: the tree has the digest that ZooKeeper has computed.
   */
  conclude(): { readonly defect: string | undefined; readonly isVerified: boolean } {
    const isVerified = this.#digest !== undefined && hasDigest(this.tree.nodes, this.#digest);
    return { defect: this.#findMissingEnd() ?? this.#findGap(isVerified), isVerified };
  }

  #findMissingEnd(): string | undefined {
    const last = formatId(this.zxid);
    if (this.#damage !== undefined)
      return `${this.#damage}: transactions after ${last} may be lost`;
    const { newestZxid, requiredZxids } = this.#start;
    const reached = Math.max(
      newestZxid,
      ...requiredZxids.filter((zxid) => this.#required.has(zxid)),
    );
    if (reached <= this.zxid) return undefined;
    return `the server had reached ${formatId(reached)}, but no log has the transactions after ${last}`;
  }

  /** A matching digest proves that whatever is missing has left no trace in the tree. */
  #findGap(isVerified: boolean): string | undefined {
    if (isVerified) return undefined;
    if (this.#gap !== undefined) return this.#gap;
    const [required] = this.#required;
    if (required !== undefined)
      return `the snapshot at ${formatId(required)} cannot be read, and no log has its transactions`;
    if (this.#digest === undefined) return undefined;
    return `the tree does not have the digest that ZooKeeper has recorded for ${formatId(this.zxid)}`;
  }
}
