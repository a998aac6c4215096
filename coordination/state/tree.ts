/**
 * The tree of nodes, with its indexes. It enforces no rule: `writes.ts` does. A node is never changed,
 * but replaced. So a list of all nodes is a snapshot, and a failed transaction is undone by putting
 * the old ones back.
 */
import type { JuteReader, JuteWriter } from '../../ledger/coordination/jute.ts';
import { compareText, configPath, nameOf, parentOf, systemPaths } from '../wire/paths.ts';
import { openAclBlob, readOnlyAclBlob } from './acl.ts';

export type NodeFields = {
  path: string;
  /** A blob. ZooKeeper distinguishes null from empty data. */
  data: string | null;
  acl: string;
  czxid: number;
  mzxid: number;
  pzxid: number;
  ctime: number;
  mtime: number;
  version: number;
  aversion: number;
  /** Number of children that were ever created: the suffix of the next sequential one. */
  creates: number;
  /** The session with which the node ends; 0 if there is none. */
  owner: number;
  /** Time without a change after which a node without children is deleted; 0 for never. */
  ttlMs: number;
};
export type Node = Readonly<NodeFields>;

/** In place of `ttlMs`: the node is deleted after its last child. */
export const containerTtl = -1;

export function newNode(
  path: string,
  data: Node['data'],
  zxid: number,
  timeMs: number,
): NodeFields {
  return {
    path,
    data,
    acl: openAclBlob,
    czxid: zxid,
    mzxid: zxid,
    pzxid: zxid,
    ctime: timeMs,
    mtime: timeMs,
    version: 0,
    aversion: 0,
    creates: 0,
    owner: 0,
    ttlMs: 0,
  };
}

/** Not a spread, which takes V8 ten times as long for objects with fractional members. */
export function copyNode(node: Node): NodeFields {
  const copy = newNode(node.path, node.data, node.czxid, node.ctime);
  copy.acl = node.acl;
  copy.mzxid = node.mzxid;
  copy.pzxid = node.pzxid;
  copy.mtime = node.mtime;
  copy.version = node.version;
  copy.aversion = node.aversion;
  copy.creates = node.creates;
  copy.owner = node.owner;
  copy.ttlMs = node.ttlMs;
  return copy;
}

export function writeNode(writer: JuteWriter, node: Node): JuteWriter {
  writer.text(node.path).blob(node.data);
  writer.blob(node.acl === openAclBlob ? null : node.acl);
  writer.long(node.czxid).long(node.mzxid).long(node.pzxid).long(node.ctime).long(node.mtime);
  writer.int(node.version).int(node.aversion).int(node.creates);
  return writer.long(node.owner).long(node.ttlMs);
}

export function readNode(reader: JuteReader): NodeFields {
  const node = newNode(reader.text(), reader.blob(), 0, 0);
  node.acl = reader.blob() ?? openAclBlob;
  node.czxid = reader.long();
  node.mzxid = reader.long();
  node.pzxid = reader.long();
  node.ctime = reader.long();
  node.mtime = reader.long();
  node.version = reader.int();
  node.aversion = reader.int();
  node.creates = reader.int();
  node.owner = reader.long();
  node.ttlMs = reader.long();
  return node;
}

/** Memory of a node and of its entries in the indexes, without path, data and ACL. */
const nodeOverheadBytes = 256;

export const dataLength = (node: Node | undefined): number => node?.data?.length ?? 0;

/** About the memory that a node takes. */
export function nodeBytes(node: Node | undefined): number {
  if (node === undefined) return 0;
  const aclBytes = node.acl === openAclBlob ? 0 : node.acl.length;
  return nodeOverheadBytes + node.path.length + dataLength(node) + aclBytes;
}

const noPaths: ReadonlySet<string> = new Set();

export class Tree {
  /** The sum of `nodeBytes`. */
  bytes = 0;
  readonly #nodes = new Map<string, Node>();
  /** Paths by the path of their parent, and by their owner. */
  readonly #children = new Map<string, Set<string>>();
  readonly #ephemerals = new Map<number, Set<string>>();
  readonly #expiring = new Set<string>();

  /** A tree with the nodes that a new ZooKeeper has. */
  static initial(): Tree {
    const tree = new Tree();
    for (const path of systemPaths) {
      const node = newNode(path, '', 0, 0);
      if (path === configPath) Object.assign(node, { acl: readOnlyAclBlob, aversion: -1 });
      tree.replace(undefined, node);
    }
    return tree;
  }

  get size(): number {
    return this.#nodes.size;
  }

  get(path: string): Node | undefined {
    return this.#nodes.get(path);
  }

  /** In an order that is the same for the same writes, and that a snapshot keeps. */
  nodes(): Node[] {
    return Array.from(this.#nodes.values());
  }

  /** Paths, in no defined order. */
  childrenOf(path: string): ReadonlySet<string> {
    return this.#children.get(path) ?? noPaths;
  }

  /** In ascending order. */
  childNames(path: string): string[] {
    return Array.from(this.childrenOf(path), nameOf).sort(compareText);
  }

  /** The path and all below it, in no defined order. */
  subtree(path: string): string[] {
    const paths = [path];
    for (const parent of paths) for (const child of this.childrenOf(parent)) paths.push(child);
    return paths;
  }

  /** Paths, in no defined order. */
  ephemeralsOf(session: number): ReadonlySet<string> {
    return this.#ephemerals.get(session) ?? noPaths;
  }

  /** The paths of containers and of nodes with a TTL, in no defined order. */
  get expiring(): ReadonlySet<string> {
    return this.#expiring;
  }

  /** Adds, replaces or removes a node. Both have the same path and the same owner. */
  replace(before: Node | undefined, after: Node | undefined): void {
    const { path, owner } = (after ?? before)!;
    this.bytes += nodeBytes(after) - nodeBytes(before);
    if (after === undefined) this.#nodes.delete(path);
    else this.#nodes.set(path, after);
    if (after?.ttlMs) this.#expiring.add(path);
    else if (before?.ttlMs) this.#expiring.delete(path);
    if (before !== undefined && after !== undefined) return;
    const update = after === undefined ? removeFromIndex : addToIndex;
    if (path !== '/') update(this.#children, parentOf(path), path);
    if (owner !== 0) update(this.#ephemerals, owner, path);
  }

  /** In the form of the protocol. */
  writeStat(writer: JuteWriter, node: Node): void {
    const childCount = this.childrenOf(node.path).size;
    writer.long(node.czxid).long(node.mzxid).long(node.ctime).long(node.mtime);
    // ZooKeeper, too, derives the number of created and deleted children.
    writer.int(node.version).int(2 * node.creates - childCount);
    writer.int(node.aversion).long(node.owner);
    writer.int(dataLength(node)).int(childCount).long(node.pzxid);
  }
}

export function addToIndex<K, V>(index: Map<K, Set<V>>, key: K, value: V): void {
  const values = index.get(key);
  if (values === undefined) index.set(key, new Set([value]));
  else values.add(value);
}

export function removeFromIndex<K, V>(index: Map<K, Set<V>>, key: K, value: V): void {
  const values = index.get(key);
  if (values?.delete(value) && values.size === 0) index.delete(key);
}
