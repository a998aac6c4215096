/**
 * The addresses of an orderer in a config. Two orderers may list the same ones: otherwise a member could
 * keep a newcomer out by taking its address.
 */

export type Addresses = {
  /** `http://host:port` or `https://host:port` */
  readonly api: string;
  /** `host:port` */
  readonly transport: string;
};

/** Compares the texts, so two names of one machine count as different places. */
export const isSamePlace = (a: Addresses | undefined, b: Addresses): boolean =>
  a?.api === b.api && a.transport === b.transport;

/** All orderers must reach one verdict, and `URL` differs between versions of Node. */
const pattern =
  /^(https?:\/\/)?(?:([A-Za-z0-9][\w.-]{0,252})|\[([0-9A-Fa-f:.]{2,45})\]):([1-9]\d{0,4})$/;
const portMax = 65_535;

/** The parts of either address. The host has no brackets, and is empty if the address is malformed. */
export function hostAndPort(address: string): { readonly host: string; readonly port: number } {
  const [, , name, ipv6, port = '0'] = pattern.exec(address) ?? [];
  return { host: name ?? ipv6 ?? '', port: Number(port) };
}

export function addressesError({ api, transport }: Addresses): string | undefined {
  const isValid = (address: string) =>
    pattern.test(address) && hostAndPort(address).port <= portMax;
  if (!isValid(api) || !api.includes('/'))
    return 'the address of the API must be http://host:port or https://host:port';
  if (!isValid(transport) || transport.includes('/'))
    return 'the address of the transport must be host:port';
  return undefined;
}
