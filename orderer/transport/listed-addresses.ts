/**
 * Turns the transport addresses in a channel config into IP addresses that the guard allows. The device could look names
 * up itself, but would connect to whatever they stand for. Lookups outlast an epoch, so that the next one dials at once.
 */
import { isIP } from 'node:net';
import type { AddressGuard } from '../../base/address-guard.ts';
import { formatAddress } from '../../base/text.ts';
import type { Log } from '../observability/log.ts';
import { splitAddress } from './listen-addresses.ts';

/** A name is looked up again when its peer is dialled after this time. */
const lookupAgeMaxMs = 1_000;

type Entry = { readonly host: string; allowed: readonly string[]; dueMs: number; why?: string };

export class ListedAddresses {
  readonly #guard: AddressGuard;
  readonly #log: Log;
  /** By consenter id. */
  readonly #entries = new Map<number, Entry>();

  constructor(guard: AddressGuard, log: Log) {
    this.#guard = guard;
    this.#log = log;
  }

  /** Empty if the address is refused, and until the first lookup of its name has ended. */
  resolve(orderer: number, address: string): string[] {
    const { host, port } = splitAddress(address);
    if (this.#entries.get(orderer)?.host !== host)
      this.#entries.set(orderer, { host, allowed: [], dueMs: 0 });
    const entry = this.#entries.get(orderer)!;
    if (performance.now() >= entry.dueMs) void this.#refresh(orderer, entry);
    return entry.allowed.map((ip) => formatAddress({ host: ip, port }));
  }

  async #refresh(orderer: number, entry: Entry): Promise<void> {
    const { host } = entry;
    entry.dueMs = Number.POSITIVE_INFINITY;
    try {
      const refusal = this.#guard.check(host);
      if (refusal !== undefined) throw refusal;
      entry.allowed = isIP(host)
        ? [host]
        : (await this.#guard.resolve(host)).map(({ address }) => address);
    } catch (error) {
      const { message: why } = error as Error;
      if (why !== entry.why)
        this.#log({
          level: 'warn',
          message: 'address in the channel config not used',
          orderer,
          why,
        });
      entry.why = why;
    }
    entry.dueMs = performance.now() + lookupAgeMaxMs;
  }
}
