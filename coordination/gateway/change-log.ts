/** The newest changes of the tree, for watches that begin in the past. */
import { permits } from '../state/acl.ts';
import type { Change } from '../state/transaction.ts';
import { dataLength, nodeBytes } from '../state/tree.ts';
import type { JuteWriter } from '../wire/jute.ts';
import { isInSubtree } from '../wire/paths.ts';
import { type Identity, permissions } from '../wire/protocol.ts';

/** A change is named by its write, and its index among the changes of that write. */
export type Position = { readonly zxid: number; readonly index: number };

export type ChangeQuery = {
  readonly path: string;
  readonly isRecursive: boolean;
  /** The first change that the client has not got. */
  readonly from: Position;
  readonly identities: readonly Identity[];
};

type Write = { readonly zxid: number; readonly changes: readonly Change[]; readonly bytes: number };

const pageBytes = 1 << 19;

export class ChangeLog {
  /** The log has all changes above this zxid. */
  floor: number;
  bytes = 0;
  /** Ascending. Those before `#first` were dropped. */
  #writes: (Write | undefined)[] = [];
  #first = 0;

  constructor(floor: number) {
    this.floor = floor;
  }

  add(zxid: number, changes: readonly Change[]): void {
    let bytes = 0;
    for (const { before, after } of changes) bytes += nodeBytes(before) + nodeBytes(after);
    this.#writes.push({ zxid, changes, bytes });
    this.bytes += bytes;
  }

  /** Drops the oldest writes while `isDropped` is true for their zxid. */
  drop(isDropped: (zxid: number) => boolean): void {
    for (let write = this.#writes[this.#first]; write && isDropped(write.zxid); ) {
      this.floor = write.zxid;
      this.bytes -= write.bytes;
      this.#writes[this.#first++] = undefined;
      write = this.#writes[this.#first];
    }
    if (this.#first <= this.#writes.length / 2) return;
    this.#writes = this.#writes.slice(this.#first);
    this.#first = 0;
  }

  /**
   * Writes the next changes that match the query and that the client may read, then the position at
   * which to continue. `lastZxid`: the log is complete up to it. Returns true if it got that far.
   */
  writePage(query: ChangeQuery, lastZxid: number, reply: JuteWriter): boolean {
    const { from } = query;
    const start = reply.length;
    for (let at = this.#indexOf(from.zxid); at < this.#writes.length; at++) {
      const { zxid, changes } = this.#writes[at]!;
      for (let index = zxid === from.zxid ? from.index : 0; index < changes.length; index++) {
        if (reply.length - start >= pageBytes) {
          reply.bool(false).long(zxid).int(index);
          return false;
        }
        if (matches(query, changes[index]!)) writeChange(reply, { zxid, index }, changes[index]!);
      }
    }
    reply
      .bool(false)
      .long(Math.max(from.zxid, lastZxid + 1))
      .int(0);
    return true;
  }

  /** Of the first write that is not below the zxid. */
  #indexOf(zxid: number): number {
    let start = this.#first;
    for (let end = this.#writes.length; start < end; ) {
      const middle = (start + end) >>> 1;
      if (this.#writes[middle]!.zxid < zxid) start = middle + 1;
      else end = middle;
    }
    return start;
  }
}

function matches({ path, isRecursive, identities }: ChangeQuery, change: Change): boolean {
  if (isRecursive ? !isInSubtree(change.path, path) : change.path !== path) return false;
  return permits((change.after ?? change.before)!.acl, permissions.read, identities);
}

function writeChange(reply: JuteWriter, { zxid, index }: Position, change: Change): void {
  const { type, path, before, after } = change;
  reply
    .bool(true)
    .long(zxid)
    .int(index)
    .int(type)
    .text(path)
    .int((after ?? before)!.version);
  for (const node of [after, before]) reply.blob(dataLength(node) > 0 ? node!.data : '');
}
