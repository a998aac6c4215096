/**
 * The tree of a ZooKeeper, while its log is replayed over a snapshot. ZooKeeper goes on while it writes
 * a snapshot, so that each node in it may already have some of the transactions that follow. The
 * replay converges nevertheless: a transaction carries the resulting values, a `create` replaces a
 * node that exists, and all later changes of that node follow in the log.
 */

import type { JuteReader } from '../../ledger/coordination/jute.ts';
import { toAclBlob } from '../state/acl.ts';
import { toStoredAcl } from '../state/stored-acls.ts';
import {
  addToIndex,
  containerTtl,
  type NodeFields,
  newNode,
  removeFromIndex,
  Tree,
} from '../state/tree.ts';
import { parentOf } from '../wire/paths.ts';
import { openAcl, readAcl } from '../wire/protocol.ts';

/** `owner` is 1 for an ephemeral node. `acl` is `missingAcl` if the snapshot lacks the list. */
export type SourceNode = NodeFields & {
  /** ZooKeeper's `ephemeralOwner`: a session, or the mark of a container or of a TTL. */
  readonly storedOwner: bigint;
};

export const missingAcl = '';

export const containerOwner = 1n << 63n;
/** Its lowest 40 bits are the TTL. */
export const ttlOwner = 0xffn << 56n;
const ttlBits = 40n;

/** Session IDs need all 64 bits. */
export const readOwner = (reader: JuteReader): bigint =>
  (BigInt(reader.int() >>> 0) << 32n) | BigInt(reader.int() >>> 0);

/** In the form in which nodes of the service have it. */
export function readSourceAcl(reader: JuteReader): string {
  const acl = readAcl(reader);
  return toAclBlob(acl.length > 0 ? toStoredAcl(acl) : openAcl);
}

export function withOwner(node: NodeFields, storedOwner: bigint): SourceNode {
  const ttl = BigInt.asUintN(Number(ttlBits), storedOwner);
  if (storedOwner === containerOwner) node.ttlMs = containerTtl;
  // Version 3.5.3 marks a TTL with the highest bit only.
  else if ([ttlOwner, containerOwner].includes(storedOwner - ttl)) node.ttlMs = Number(ttl);
  else node.owner = Number(storedOwner !== 0n);
  return Object.assign(node, { storedOwner });
}

/** A change in a transaction of the log. */
export type SourceWrite =
  | {
      readonly kind: 'create';
      readonly path: string;
      readonly data: string | null;
      readonly acl: string;
      readonly storedOwner: bigint;
      /** `creates` of the parent after this write; −1 in logs of version 3.3. */
      readonly parentCreates: number;
    }
  | { readonly kind: 'delete'; readonly path: string }
  | {
      readonly kind: 'setData';
      readonly path: string;
      readonly data: string | null;
      readonly version: number;
    }
  | {
      readonly kind: 'setAcl';
      readonly path: string;
      readonly acl: string;
      readonly version: number;
    }
  | { readonly kind: 'closeSession'; readonly session: bigint };

export class SourceTree {
  readonly nodes = new Map<string, SourceNode>();
  /** Paths by session. */
  readonly #ephemerals = new Map<bigint, Set<string>>();

  /** The tree of a ZooKeeper before its first transaction. */
  static initial(): SourceTree {
    const tree = new SourceTree();
    for (const node of Tree.initial().nodes()) tree.add(withOwner({ ...node }, 0n));
    return tree;
  }

  /** Replaces a node with the same path. */
  add(node: SourceNode): void {
    this.#remove(node.path);
    this.nodes.set(node.path, node);
    if (node.owner !== 0) addToIndex(this.#ephemerals, node.storedOwner, node.path);
  }

  #remove(path: string): boolean {
    const node = this.nodes.get(path);
    if (node?.owner) removeFromIndex(this.#ephemerals, node.storedOwner, path);
    return this.nodes.delete(path);
  }

  /** False if the node or its parent is missing, as when the snapshot has a later deletion of it. */
  apply(write: SourceWrite, zxid: number, timeMs: number): boolean {
    if (write.kind === 'closeSession') {
      for (const path of this.#ephemerals.get(write.session) ?? []) this.#delete(path, zxid);
      return true;
    }
    if (write.kind === 'delete') return this.#delete(write.path, zxid);
    if (write.kind === 'create') return this.#create(write, zxid, timeMs);
    const node = this.nodes.get(write.path);
    if (node === undefined) return false;
    if (write.kind === 'setAcl') Object.assign(node, { acl: write.acl, aversion: write.version });
    else
      Object.assign(node, { data: write.data, version: write.version, mzxid: zxid, mtime: timeMs });
    return true;
  }

  #create(write: Extract<SourceWrite, { kind: 'create' }>, zxid: number, timeMs: number): boolean {
    const { path, parentCreates } = write;
    const parent = this.nodes.get(parentOf(path));
    if (parent === undefined) return false;
    const creates = parentCreates === -1 ? parent.creates + 1 : parentCreates;
    if (creates > parent.creates) Object.assign(parent, { creates, pzxid: zxid });
    const node = newNode(path, write.data, zxid, timeMs);
    node.acl = write.acl;
    this.add(withOwner(node, write.storedOwner));
    return true;
  }

  #delete(path: string, zxid: number): boolean {
    // Also if the node is missing: the snapshot may have its parent from before the deletion.
    const parent = this.nodes.get(parentOf(path));
    if (parent !== undefined) parent.pzxid = Math.max(parent.pzxid, zxid);
    return this.#remove(path);
  }
}
