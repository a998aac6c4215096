/**
 * Decides which keys of one algorithm have a table of multiples: those that sign most. A key gets one
 * after as many verifications as it takes to repay the making of the table, so the total time is at
 * most twice the minimum.
 */
import type { P256Tables } from '../../native/crypto.ts';
import { equalBytes } from '../protobuf.ts';

/** A key and how often it was used. */
export type KeyUse = {
  readonly publicKey: Uint8Array;
  /** Halved in each period. */
  uses: number;
  period: number;
  /** −1 if the key has no slot. */
  slot: number;
  /** True if the table in the slot is complete. */
  isReady: boolean;
};

export type KeyTablesOptions = {
  /** Maximum number of tables. */
  readonly slots: number;
  /** A key with fewer uses gets no table. */
  readonly usesMin: number;
  /** Uses of all keys after which earlier ones count half. */
  readonly periodUses: number;
};

/** For P-256: a table has 150 KB. */
export const defaultKeyTables: KeyTablesOptions = { slots: 64, usesMin: 500, periodUses: 65_536 };

type TableSlots = Pick<P256Tables, 'make' | 'isReady'>;

export class KeyTables {
  readonly #tables: TableSlots;
  readonly #options: KeyTablesOptions;
  /** By slot. */
  readonly #owners: KeyUse[] = [];
  #candidate: KeyUse | undefined;
  #uses = 0;

  /** `tables` has as many slots as the options name. */
  constructor(tables: TableSlots, options: KeyTablesOptions) {
    this.#tables = tables;
    this.#options = options;
  }

  /** A key that has a table already keeps it, for example under a new channel config. */
  useOf(publicKey: Uint8Array): KeyUse {
    const known = this.#owners.find((owner) => equalBytes(owner.publicKey, publicKey));
    if (known !== undefined) return known;
    const period = this.#period;
    return { publicKey: Uint8Array.from(publicKey), uses: 0, period, slot: -1, isReady: false };
  }

  /** Counts a use. Returns the slot with the key's table, or −1. Changes no slot. */
  slotOf(key: KeyUse): number {
    this.#uses++;
    this.#age(key);
    key.uses++;
    if (key.slot < 0) {
      if (key.uses >= this.#options.usesMin) this.#candidate = key;
      return -1;
    }
    key.isReady ||= this.#tables.isReady(key.slot);
    return key.isReady ? key.slot : -1;
  }

  /** Starts to make a table, if a key without one was used often. */
  makeNext(): void {
    const key = this.#candidate;
    if (key === undefined) return;
    this.#candidate = undefined;
    const slot = this.#slotFor(key);
    if (slot < 0 || !this.#tables.make(slot, key.publicKey)) return;
    const last = this.#owners[slot];
    if (last !== undefined) Object.assign(last, { slot: -1, isReady: false });
    this.#owners[slot] = key;
    key.slot = slot;
  }

  /**
   * A free slot, or that of the least used key if this one is used twice as much: keys that sign
   * equally often would otherwise take turns, and make tables all the time.
   */
  #slotFor(key: KeyUse): number {
    if (this.#owners.length < this.#options.slots) return this.#owners.length;
    for (const owner of this.#owners) this.#age(owner);
    const least = this.#owners.reduce((a, b) => (b.uses < a.uses ? b : a));
    return 2 * least.uses < key.uses ? least.slot : -1;
  }

  get #period(): number {
    return Math.floor(this.#uses / this.#options.periodUses);
  }

  #age(key: KeyUse): void {
    const period = this.#period;
    if (key.period === period) return;
    key.uses = Math.floor(key.uses / 2 ** (period - key.period));
    key.period = period;
  }
}
