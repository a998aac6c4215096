/** The newest changes of the tree, for watches that begin in the past. */

import type { JuteWriter } from '../../ledger/coordination/jute.ts';
import type { Change } from '../state/transaction.ts';
import { type Node, nodeBytes } from '../state/tree.ts';
import { isInSubtree } from '../wire/paths.ts';
import { type Identity, permissions } from '../wire/protocol.ts';
import { permitsClient } from './borrowed-identities.ts';

/** A change is named by its write, and its index among the changes of that write. */
export type Position = { readonly zxid: number; readonly index: number };

export type ChangeQuery = {
  readonly path: string;
  readonly isRecursive: boolean;
  /** The first change that the client has not got. */
  readonly from: Position;
  readonly identities: readonly Identity[];
};

/** What a page needs of a change. It keeps no nodes, which the garbage collector would have to copy. */
type Entry = Position &
  Pick<Change, 'type' | 'path'> &
  Pick<Node, 'acl' | 'version'> & {
    readonly data: string;
    readonly previousData: string;
    readonly bytes: number;
  };

const pageBytes = 1 << 19;

export class ChangeLog {
  /** The log has all changes above this zxid. */
  floor: number;
  bytes = 0;
  /** Ascending. Those before `#first` were dropped. */
  #entries: (Entry | undefined)[] = [];
  #first = 0;

  constructor(floor: number) {
    this.floor = floor;
  }

  add(zxid: number, changes: readonly Change[]): void {
    for (let index = 0; index < changes.length; index++) {
      const { type, path, before, after } = changes[index]!;
      const { acl, version } = (after ?? before)!;
      const data = after?.data ?? '';
      const previousData = before?.data ?? '';
      const bytes = nodeBytes(before) + nodeBytes(after);
      this.#entries.push({ zxid, index, type, path, acl, version, data, previousData, bytes });
      this.bytes += bytes;
    }
  }

  /** Drops the oldest writes, each with all its changes, while `isDropped` is true for their zxid. */
  drop(isDropped: (zxid: number) => boolean): void {
    let entry = this.#entries[this.#first];
    while (entry !== undefined && (entry.index > 0 || isDropped(entry.zxid))) {
      this.floor = entry.zxid;
      this.bytes -= entry.bytes;
      this.#entries[this.#first++] = undefined;
      entry = this.#entries[this.#first];
    }
    if (this.#first <= this.#entries.length / 2) return;
    this.#entries = this.#entries.slice(this.#first);
    this.#first = 0;
  }

  /**
   * Writes the next changes that match the query and that the client may read, then the position at
   * which to continue. `lastZxid`: the log is complete up to it. Returns true if it got that far.
   */
  writePage(query: ChangeQuery, lastZxid: number, reply: JuteWriter): boolean {
    const { from } = query;
    const start = reply.length;
    for (let at = this.#indexOf(from); at < this.#entries.length; at++) {
      const entry = this.#entries[at]!;
      if (reply.length - start >= pageBytes) {
        reply.bool(false).long(entry.zxid).int(entry.index);
        return false;
      }
      if (matches(query, entry)) writeEntry(reply, entry);
    }
    reply
      .bool(false)
      .long(Math.max(from.zxid, lastZxid + 1))
      .int(0);
    return true;
  }

  /** Of the first change that is not before this position. */
  #indexOf(from: Position): number {
    let start = this.#first;
    for (let end = this.#entries.length; start < end;) {
      const middle = (start + end) >>> 1;
      const { zxid, index } = this.#entries[middle]!;
      if (zxid === from.zxid ? index < from.index : zxid < from.zxid) start = middle + 1;
      else end = middle;
    }
    return start;
  }
}

function matches({ path, isRecursive, identities }: ChangeQuery, entry: Entry): boolean {
  if (isRecursive ? !isInSubtree(entry.path, path) : entry.path !== path) return false;
  return permitsClient(entry.acl, permissions.read, identities);
}

function writeEntry(reply: JuteWriter, entry: Entry): void {
  reply.bool(true).long(entry.zxid).int(entry.index).int(entry.type).text(entry.path);
  reply.int(entry.version).blob(entry.data).blob(entry.previousData);
}
