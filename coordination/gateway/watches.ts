/** The watches of a gateway's clients. They are not replicated: a client sets them again elsewhere. */
import { permits } from '../state/acl.ts';
import type { Change } from '../state/transaction.ts';
import { addToIndex, removeFromIndex } from '../state/tree.ts';
import { JuteWriter } from '../wire/jute.ts';
import { parentOf } from '../wire/paths.ts';
import { type EventType, eventTypes, type Identity, permissions, xids } from '../wire/protocol.ts';

/** `data` and `children` end with their first event. */
export const watchKinds = ['data', 'children', 'persistent', 'recursive'] as const;
export type WatchKind = (typeof watchKinds)[number];

export interface Watcher {
  readonly identities: readonly Identity[];
  /** `frame` has its length. */
  sendEvent(frame: Uint8Array): void;
}

/** The watches of one client. */
type WatchSet = Record<WatchKind, Set<string>> & { bytes: number };

/** About 100,000 watches of one client, and a million of all. */
const bytesMax = { watcher: 32 << 20, all: 320 << 20 } as const;
const watchBytes = (path: string): number => 256 + 2 * path.length;

const connectedState = 3;

export function encodeEvent(type: EventType, path: string): Uint8Array {
  const writer = new JuteWriter(32 + 3 * path.length);
  const frame = writer.beginSized();
  writer.int(xids.event).long(-1).int(0).int(type).int(connectedState).text(path);
  return writer.endSized(frame).finish();
}

export class Watches {
  count = 0;
  #bytes = 0;
  readonly #byWatcher = new Map<Watcher, WatchSet>();
  readonly #byPath: Record<WatchKind, Map<string, Set<Watcher>>> = {
    data: new Map(),
    children: new Map(),
    persistent: new Map(),
    recursive: new Map(),
  };

  /** False if there is no room for another watch. */
  add(watcher: Watcher, kind: WatchKind, path: string): boolean {
    if (this.has(watcher, kind, path)) return true;
    const watches = this.#byWatcher.get(watcher) ?? {
      data: new Set(),
      children: new Set(),
      persistent: new Set(),
      recursive: new Set(),
      bytes: 0,
    };
    const bytes = watchBytes(path);
    if (watches.bytes + bytes > bytesMax.watcher || this.#bytes + bytes > bytesMax.all)
      return false;
    this.#byWatcher.set(watcher, watches);
    watches[kind].add(path);
    addToIndex(this.#byPath[kind], path, watcher);
    this.#account(watches, path, 1);
    return true;
  }

  has(watcher: Watcher, kind: WatchKind, path: string): boolean {
    return this.#byPath[kind].get(path)?.has(watcher) === true;
  }

  remove(watcher: Watcher, kind: WatchKind, path: string): void {
    const watches = this.#byWatcher.get(watcher);
    if (!watches?.[kind].delete(path)) return;
    removeFromIndex(this.#byPath[kind], path, watcher);
    this.#account(watches, path, -1);
  }

  #account(watches: WatchSet, path: string, sign: 1 | -1): void {
    watches.bytes += sign * watchBytes(path);
    this.#bytes += sign * watchBytes(path);
    this.count += sign;
  }

  removeAll(watcher: Watcher): void {
    const watches = this.#byWatcher.get(watcher);
    if (watches === undefined) return;
    for (const kind of watchKinds)
      for (const path of watches[kind]) this.remove(watcher, kind, path);
    this.#byWatcher.delete(watcher);
  }

  pathsOf(watcher: Watcher): string[] {
    const watches = this.#byWatcher.get(watcher);
    return [...new Set(watchKinds.flatMap((kind) => [...(watches?.[kind] ?? [])]))];
  }

  /** Sends the events of a change in ZooKeeper's order: that of the node, then that of its parent. */
  trigger({ type, path, before, after, parentAcl }: Change): void {
    if (this.count === 0) return;
    const { acl } = (after ?? before)!;
    const watchers = new Set<Watcher>();
    this.#take('data', path, watchers);
    if (type === eventTypes.deleted) this.#take('children', path, watchers);
    this.#collect('persistent', path, acl, watchers);
    for (let root = path; this.#byPath.recursive.size > 0; root = parentOf(root)) {
      this.#collect('recursive', root, acl, watchers);
      if (root === '/') break;
    }
    notify(watchers, type, path);
    if (parentAcl === undefined) return;
    const parent = parentOf(path);
    watchers.clear();
    this.#take('children', parent, watchers);
    this.#collect('persistent', parent, parentAcl, watchers);
    notify(watchers, eventTypes.children, parent);
  }

  #take(kind: WatchKind, path: string, into: Set<Watcher>): void {
    for (const watcher of this.#byPath[kind].get(path) ?? []) {
      into.add(watcher);
      this.remove(watcher, kind, path);
    }
  }

  /** Lasting watches need no permission when they are set, so that each event of a node needs it. */
  #collect(kind: WatchKind, path: string, acl: string, into: Set<Watcher>): void {
    for (const watcher of this.#byPath[kind].get(path) ?? [])
      if (permits(acl, permissions.read, watcher.identities)) into.add(watcher);
  }
}

function notify(watchers: ReadonlySet<Watcher>, type: EventType, path: string): void {
  if (watchers.size === 0) return;
  const frame = encodeEvent(type, path);
  for (const watcher of watchers) watcher.sendEvent(frame);
}
