/**
 * Finds the ancestors of a path among a set of paths, in time that is linear in the length of the path.
 * Looking up each ancestor in a Map would hash the beginning of the path again for each of them.
 */

type TrieNode = {
  readonly children: Map<string, TrieNode>;
  /** The path, if it is in the set. */
  path: string | undefined;
};

const createNode = (): TrieNode => ({ children: new Map(), path: undefined });

const namesOf = (path: string): string[] => (path === '/' ? [] : path.slice(1).split('/'));

/** For valid paths only. */
export class PathTrie {
  readonly #root = createNode();

  add(path: string): void {
    let node = this.#root;
    for (const name of namesOf(path)) {
      if (!node.children.has(name)) node.children.set(name, createNode());
      node = node.children.get(name)!;
    }
    node.path = path;
  }

  /** The path must be in the set. */
  delete(path: string): void {
    const names = namesOf(path);
    const nodes = [this.#root];
    for (const name of names) nodes.push(nodes.at(-1)!.children.get(name)!);
    nodes.at(-1)!.path = undefined;
    for (let node = nodes.pop()!; nodes.length > 0; node = nodes.pop()!) {
      if (node.path !== undefined || node.children.size > 0) return;
      nodes.at(-1)!.children.delete(names.pop()!);
    }
  }

  /** The paths in the set that are this one or above it. */
  ancestorsOf(path: string): string[] {
    const found = this.#root.path === undefined ? [] : [this.#root.path];
    let node: TrieNode | undefined = this.#root;
    for (const name of namesOf(path)) {
      node = node.children.get(name);
      if (node === undefined) break;
      if (node.path !== undefined) found.push(node.path);
    }
    return found;
  }
}
