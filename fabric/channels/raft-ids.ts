/**
 * The numbers under which Fabric's logs and metrics know the consenters of a Raft channel. Its config
 * has none: they follow from the order in which consenters were added.
 */

type Consenters = readonly { readonly identity: string }[];

/**
 * The number of each consenter in the last of these configs. No number is used twice, except that a
 * consenter which replaces another in one update keeps its number.
 */
export function raftIds(configs: readonly { readonly consenters: Consenters }[]): number[] {
  let ids = new Map<string, number>();
  let nextId = 1;
  for (const { consenters } of configs) {
    const identities = consenters.map(({ identity }) => identity);
    const before = ids;
    const removed = [...before].filter(([identity]) => !identities.includes(identity));
    const added = identities.filter((identity) => !before.has(identity));
    const replaced = removed.length === 1 && added.length === 1 ? removed[0]?.[1] : undefined;
    ids = new Map(identities.map((each) => [each, before.get(each) ?? replaced ?? nextId++]));
  }
  return [...ids.values()];
}
