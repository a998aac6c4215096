/**
 * Chooses what a full server gives up: the oldest item of the group that has the most. A client that
 * opens thousands of connections or calls then loses its own, and other clients lose none.
 */

export class EvictionOrder<Item, Group> {
  readonly #groupOf = new Map<Item, Group>();
  /** The items of each group, the oldest first. */
  readonly #items = new Map<Group, Set<Item>>();
  /** The groups by their number of items, so that no operation has to search. */
  readonly #groupsBySize = new Map<number, Set<Group>>();
  #largestSize = 0;

  get size(): number {
    return this.#groupOf.size;
  }

  sizeOf(group: Group): number {
    return this.#items.get(group)?.size ?? 0;
  }

  /** The item to evict; undefined if there is none. */
  get first(): Item | undefined {
    const [group] = this.#groupsBySize.get(this.#largestSize) ?? [];
    const [item] = this.#items.get(group as Group) ?? [];
    return item;
  }

  /** The item must be new. */
  add(item: Item, group: Group): void {
    const items = this.#items.get(group) ?? new Set();
    this.#groupOf.set(item, group);
    this.#items.set(group, items.add(item));
    this.#resize(group, items.size - 1, items.size);
  }

  /** False if the item is unknown. */
  delete(item: Item): boolean {
    const group = this.#groupOf.get(item) as Group;
    const items = this.#items.get(group);
    if (!this.#groupOf.delete(item) || items === undefined) return false;
    items.delete(item);
    if (items.size === 0) this.#items.delete(group);
    this.#resize(group, items.size + 1, items.size);
    return true;
  }

  #resize(group: Group, from: number, to: number): void {
    const previous = this.#groupsBySize.get(from);
    previous?.delete(group);
    if (previous?.size === 0) this.#groupsBySize.delete(from);
    if (to > 0) this.#groupsBySize.set(to, (this.#groupsBySize.get(to) ?? new Set()).add(group));
    if (to > this.#largestSize || !this.#groupsBySize.has(this.#largestSize))
      this.#largestSize = to;
  }
}
