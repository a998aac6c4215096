/** The changes of the tree that have one zxid. They are undone if a part of a `multi` fails. */
import { parentOf } from '../wire/paths.ts';
import { type EventType, eventTypes, type Identity } from '../wire/protocol.ts';
import { grantedPermissions, openAclBlob } from './acl.ts';
import type { Limits } from './limits.ts';
import { quotaStatistics } from './quota.ts';
import type { State } from './state.ts';
import { copyNode, dataLength, type Node, type Tree } from './tree.ts';

/** What watches report. */
export type Change = {
  readonly type: Exclude<EventType, typeof eventTypes.children>;
  readonly path: string;
  readonly before: Node | undefined;
  readonly after: Node | undefined;
  /** The parent's ACL, for its event `children`. Undefined unless a child was created or deleted. */
  readonly parentAcl: string | undefined;
};

export class Transaction {
  readonly tree: Tree;
  readonly limits: Limits;
  readonly zxid: number;
  readonly timeMs: number;
  readonly changes: Change[] = [];
  readonly #replaced: (readonly [before: Node | undefined, after: Node | undefined])[] = [];
  /** By path. The parts of a `multi` may name a node with a long ACL thousands of times. */
  #granted: Map<string, { readonly acl: string; readonly permissions: number }> | undefined;

  constructor({ tree, limits }: State, zxid: number, timeMs: number) {
    this.tree = tree;
    this.limits = limits;
    this.zxid = zxid;
    this.timeMs = timeMs;
  }

  /** True if the node gives this permission. `identities`: the same in all calls. */
  permits({ path, acl }: Node, permission: number, identities: readonly Identity[]): boolean {
    if (acl === openAclBlob) return true;
    this.#granted ??= new Map();
    let known = this.#granted.get(path);
    if (known?.acl !== acl) {
      known = { acl, permissions: grantedPermissions(acl, identities) };
      this.#granted.set(path, known);
    }
    return (known.permissions & permission) !== 0;
  }

  create(node: Node): void {
    this.#touchParent(node.path, 1);
    this.change(undefined, node);
  }

  delete(node: Node): void {
    this.#touchParent(node.path, 0);
    this.change(node, undefined);
  }

  /** Returns the new node. */
  setData(node: Node, data: Node['data']): Node {
    const after = copyNode(node);
    after.data = data;
    after.version = (node.version + 1) | 0;
    after.mzxid = this.zxid;
    after.mtime = this.timeMs;
    this.change(node, after);
    return after;
  }

  /** Replaces a node, and reports it to watches and quotas. */
  change(before: Node | undefined, after: Node | undefined): void {
    const { path } = (after ?? before)!;
    const count = Number(after !== undefined) - Number(before !== undefined);
    const type = count === 0 ? eventTypes.data : eventTypes[count > 0 ? 'created' : 'deleted'];
    this.replace(before, after);
    const parentAcl = count === 0 ? undefined : this.tree.get(parentOf(path))?.acl;
    this.changes.push({ type, path, before, after, parentAcl });
    const bytes = dataLength(after) - dataLength(before);
    const statistics = quotaStatistics(this.tree, path, count, bytes);
    if (statistics !== undefined) this.replace(this.tree.get(statistics.path), statistics);
  }

  /** Replaces a node without a report. */
  replace(before: Node | undefined, after: Node | undefined): void {
    this.tree.replace(before, after);
    this.#replaced.push([before, after]);
  }

  #touchParent(path: string, creates: number): void {
    const parent = this.tree.get(parentOf(path))!;
    const after = copyNode(parent);
    after.creates = (parent.creates + creates) | 0;
    after.pzxid = this.zxid;
    this.replace(parent, after);
  }

  undo(): void {
    for (const [before, after] of this.#replaced.splice(0).reverse())
      this.tree.replace(after, before);
    this.changes.length = 0;
  }
}
