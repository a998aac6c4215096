/** The address to which the limits of a client apply. */

/** A socket that listens on IPv6 reports an IPv4 address with a prefix. */
export const withoutMapping = (address: string): string =>
  address.replace(/^::ffff:(?=\d+\.)/i, '');

/** For IPv6 it is the network of 64 bits, since one machine can use all of its addresses. */
export function networkOf(mappedAddress: string): string {
  const address = withoutMapping(mappedAddress);
  if (!address.includes(':')) return address;
  const [head = [], tail = []] = address.split('::').map((part) => part.split(':').filter(Boolean));
  const zeros = Array.from({ length: 8 - head.length - tail.length }, () => '0');
  const groups = [...head, ...zeros, ...tail].slice(0, 4);
  return `${groups.map((group) => Number.parseInt(group, 16).toString(16)).join(':')}::/64`;
}
