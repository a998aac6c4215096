/** The watches of a gateway's clients. They are not replicated: a client sets them again elsewhere. */

import { JuteWriter } from '../../ledger/coordination/jute.ts';
import type { Change } from '../state/transaction.ts';
import { addToIndex, removeFromIndex } from '../state/tree.ts';
import { isValidPath, parentOf, pathLengthMax } from '../wire/paths.ts';
import { type EventType, eventTypes, permissions, xids } from '../wire/protocol.ts';
import { permitsClient } from './borrowed-identities.ts';
import { largestFirst } from './buffer-budget.ts';
import { PathTrie } from './path-trie.ts';
import type { ServedClient } from './served-client.ts';

/** `data` and `children` end with their first event. */
export const watchKinds = ['data', 'children', 'persistent', 'recursive'] as const;
export type WatchKind = (typeof watchKinds)[number];

/** The watches of one client. */
type WatchSet = Record<WatchKind, Set<string>> & { bytes: number };

/** Memory of a watch without its path, and of each name in the path of a recursive one. */
const entryBytes = 320;

function watchBytes(kind: WatchKind, path: string): number {
  const entries = kind === 'recursive' ? 1 + path.split('/').length : 1;
  return entryBytes * entries + 2 * path.length;
}

const connectedState = 3;

export function encodeEvent(type: EventType, path: string): Uint8Array {
  const writer = new JuteWriter(32 + 3 * path.length);
  const frame = writer.beginSized();
  writer.int(xids.event).long(-1).int(0).int(type).int(connectedState).text(path);
  return writer.endSized(frame).finish();
}

export class Watches {
  count = 0;
  /** Number of different paths that are watched. */
  pathCount = 0;
  bytes = 0;
  readonly bytesMax: number;
  readonly #recursiveRoots = new PathTrie();
  readonly #byWatcher = new Map<ServedClient, WatchSet>();
  readonly #byPath: Record<WatchKind, Map<string, Set<ServedClient>>> = {
    data: new Map(),
    children: new Map(),
    persistent: new Map(),
    recursive: new Map(),
  };

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** Number of clients that have watches. */
  get watcherCount(): number {
    return this.#byWatcher.size;
  }

  /**
   * If memory is full, the client with the most watches loses its connection, which may be this one.
   * An error code would not do: clients ignore it when they set their watches again after a lost
   * connection, and caches take it for a node that does not exist.
   */
  add(watcher: ServedClient, kind: WatchKind, path: string): void {
    // No node has such a path. V8 would hash it by its length alone, and compare it with all others.
    if (path.length > pathLengthMax || watcher.isClosed || this.has(watcher, kind, path)) return;
    let watches = this.#byWatcher.get(watcher);
    if (watches === undefined) {
      const [data, children] = [new Set<string>(), new Set<string>()];
      watches = { data, children, persistent: new Set(), recursive: new Set(), bytes: 0 };
      this.#byWatcher.set(watcher, watches);
    }
    if (!this.#isWatched(path)) this.pathCount++;
    if (kind === 'recursive' && isValidPath(path)) this.#recursiveRoots.add(path);
    watches[kind].add(path);
    addToIndex(this.#byPath[kind], path, watcher);
    this.#account(watches, watchBytes(kind, path), 1);
    if (this.bytes > this.bytesMax) this.#makeRoom();
  }

  #makeRoom(): void {
    const sizes = new Map(Array.from(this.#byWatcher, ([watcher, { bytes }]) => [watcher, bytes]));
    for (const watcher of largestFirst(sizes))
      if (this.bytes > this.bytesMax) watcher.closeAtLimit('watch_bytes');
  }

  #isWatched(path: string): boolean {
    const { data, children, persistent, recursive } = this.#byPath;
    return data.has(path) || children.has(path) || persistent.has(path) || recursive.has(path);
  }

  has(watcher: ServedClient, kind: WatchKind, path: string): boolean {
    return this.#byPath[kind].get(path)?.has(watcher) === true;
  }

  remove(watcher: ServedClient, kind: WatchKind, path: string): void {
    const watches = this.#byWatcher.get(watcher);
    if (!watches?.[kind].delete(path)) return;
    removeFromIndex(this.#byPath[kind], path, watcher);
    if (!this.#isWatched(path)) this.pathCount--;
    if (kind === 'recursive' && !this.#byPath.recursive.has(path) && isValidPath(path))
      this.#recursiveRoots.delete(path);
    this.#account(watches, watchBytes(kind, path), -1);
    if (watches.bytes === 0) this.#byWatcher.delete(watcher);
  }

  #account(watches: WatchSet, bytes: number, sign: 1 | -1): void {
    watches.bytes += sign * bytes;
    this.bytes += sign * bytes;
    this.count += sign;
  }

  removeAll(watcher: ServedClient): void {
    const watches = this.#byWatcher.get(watcher);
    if (watches === undefined) return;
    for (const kind of watchKinds)
      for (const path of watches[kind]) this.remove(watcher, kind, path);
  }

  /** Each client, and each path that it watches, once. */
  *entries(): Generator<readonly [watcher: ServedClient, path: string]> {
    for (const [watcher, watches] of this.#byWatcher)
      for (const kind of watchKinds)
        for (const path of watches[kind])
          if (kind === watchKinds.find((each) => watches[each].has(path))) yield [watcher, path];
  }

  /** Sends the events of a change in ZooKeeper's order: that of the node, then that of its parent. */
  trigger({ type, path, before, after, parentAcl }: Change): void {
    if (this.count === 0) return;
    const { acl } = (after ?? before)!;
    const watchers = new Set<ServedClient>();
    this.#take('data', path, watchers);
    if (type === eventTypes.deleted) this.#take('children', path, watchers);
    this.#collect('persistent', path, acl, watchers);
    if (this.#byPath.recursive.size > 0) {
      for (const root of this.#recursiveRoots.ancestorsOf(path))
        this.#collect('recursive', root, acl, watchers);
    }
    notify(watchers, type, path);
    if (parentAcl === undefined) return;
    const parent = parentOf(path);
    watchers.clear();
    this.#take('children', parent, watchers);
    this.#collect('persistent', parent, parentAcl, watchers);
    notify(watchers, eventTypes.children, parent);
  }

  #take(kind: WatchKind, path: string, into: Set<ServedClient>): void {
    for (const watcher of this.#byPath[kind].get(path) ?? []) {
      into.add(watcher);
      this.remove(watcher, kind, path);
    }
  }

  /** Lasting watches need no permission when they are set, so that each event of a node needs it. */
  #collect(kind: WatchKind, path: string, acl: string, into: Set<ServedClient>): void {
    for (const watcher of this.#byPath[kind].get(path) ?? [])
      if (!into.has(watcher) && permitsClient(acl, permissions.read, watcher.identities))
        into.add(watcher);
  }
}

function notify(watchers: ReadonlySet<ServedClient>, type: EventType, path: string): void {
  if (watchers.size === 0) return;
  const frame = encodeEvent(type, path);
  for (const watcher of watchers) watcher.sendEvent(frame);
}
