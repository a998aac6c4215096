/** IPv6 addresses in ACLs and identities, in the forms that ZooKeeper 3.9 accepts and writes. */

type Ipv6Range = {
  /** Eight numbers of 16 bits. */
  readonly groups: readonly number[];
  /** The number of leading bits that count. */
  readonly bits: number;
};

/** An address, or a range such as `2001:db8::/32`. Undefined for other texts. */
export function parseIpv6Range(text: string): Ipv6Range | undefined {
  const [, address, bits = '128'] = /^([\da-f:]{2,39})(?:\/(\d{1,3}))?$/i.exec(text) ?? [];
  if (address === undefined || Number(bits) > 128) return undefined;
  const halves = address.split('::').map((half) => (half === '' ? [] : half.split(':')));
  const [head = [], tail] = halves;
  const zeroCount = 8 - halves.flat().length;
  if (halves.length > 2 || (tail === undefined ? zeroCount !== 0 : zeroCount < 1)) return undefined;
  const groups = [...head, ...Array<string>(zeroCount).fill('0'), ...(tail ?? [])];
  if (groups.some(({ length }) => length < 1 || length > 4)) return undefined;
  return { groups: groups.map((group) => Number.parseInt(group, 16)), bits: Number(bits) };
}

/** The address of a socket may end with its network interface: `fe80::1%eth0`. */
const groupsOf = (address: string) => parseIpv6Range(address.replace(/%.*/, ''))?.groups;

export function isInIpv6Range(address: string, rangeText: string): boolean {
  const [own, range] = [groupsOf(address), parseIpv6Range(rangeText)];
  if (own === undefined || range === undefined) return false;
  return range.groups.every((group, index) => {
    const ignoredBits = Math.min(16, Math.max(0, 16 * (index + 1) - range.bits));
    return (group ^ own[index]!) >> ignoredBits === 0;
  });
}

/** Java writes all groups of an IPv6 address: `::1` is `0:0:0:0:0:0:0:1`. */
export const toJavaAddress = (address: string): string =>
  groupsOf(address)
    ?.map((group) => group.toString(16))
    .join(':') ?? address;
