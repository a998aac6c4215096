/**
 * Keeps an address that another party has chosen from leading to services that only this machine reaches. Callers connect
 * to the IP address that was checked, so a name cannot change in between.
 */
import type { LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import { BlockList, isIP, type LookupFunction } from 'node:net';

const subnets = {
  loopback: ['127.0.0.0/8', '::1/128'],
  'link-local': ['169.254.0.0/16', 'fe80::/10'],
  unspecified: ['0.0.0.0/8', '::/128'],
};

export const familyOf = (address: string) => (isIP(address) === 6 ? 'ipv6' : 'ipv4');

/** A subnet of IPv4 also covers its addresses in the notation of IPv6. */
function scopeOf(address: string): string | undefined {
  if (isIP(address) === 0) return undefined;
  const isIn = (subnet: string): boolean => {
    const [[network = '', bits], list] = [subnet.split('/'), new BlockList()];
    list.addSubnet(network, Number(bits), familyOf(network));
    return list.check(address.replace(/%.*/, ''), familyOf(address));
  };
  return Object.entries(subnets).find(([, all]) => all.some(isIn))?.[0];
}

type ResolveName = (name: string) => Promise<readonly LookupAddress[]>;

export const refusedAddressCode = 'ADDRESS_REFUSED';

/**
 * A process makes two lookups at a time, and cannot cancel them. So all guards share those that are under way: otherwise
 * two connections to a name whose server is silent would hold up all other names.
 */
const openLookups = new Map<string, ReturnType<ResolveName>>();

export class AddressGuard {
  readonly #ownScope: string | undefined;
  readonly #resolveName: ResolveName;

  /** `ownHost` is not looked up, because on many machines their public name stands for a loopback address. */
  constructor(ownHost: string, resolveName: ResolveName = (name) => lookup(name, { all: true })) {
    this.#ownScope = /^(.+\.)?localhost$/i.test(ownHost) ? 'loopback' : scopeOf(ownHost);
    this.#resolveName = resolveName;
  }

  /** Why this IP address is refused. Undefined if it is not, and for a name. */
  check(address: string, host = address): Error | undefined {
    const scope = scopeOf(address);
    // A connection to the unspecified address reaches this machine.
    if (scope === undefined || (scope === 'unspecified' ? 'loopback' : scope) === this.#ownScope)
      return undefined;
    const why = `the address of ${host} is ${scope}, and that of this orderer is not`;
    return Object.assign(new Error(why), { code: refusedAddressCode });
  }

  /** The allowed IP addresses of a name. Rejects if it has none. */
  async resolve(name: string): Promise<LookupAddress[]> {
    const open =
      openLookups.get(name) ?? this.#resolveName(name).finally(() => openLookups.delete(name));
    openLookups.set(name, open);
    const found = await open;
    const allowed = found.filter(({ address }) => this.check(address) === undefined);
    if (allowed.length > 0) return allowed;
    throw this.check(found[0]?.address ?? '', name) ?? new Error(`${name} has no address`);
  }

  /** For `net.connect`, which calls it only for names. */
  readonly lookup: LookupFunction = (name, { all }, callback) =>
    void this.resolve(name).then(
      (found) =>
        all ? callback(null, found) : callback(null, found[0]!.address, found[0]!.family),
      (error) => callback(error, []),
    );
}
