/** The trusted counters that a config of the fault model `hybrid` lists, one for each consenter. */

import { fromHex, toHex } from '../base/text.ts';
import type { Crypto } from './crypto-interface.ts';
import type { FaultModelName } from './fault-model.ts';
import { equalBytes } from './protobuf.ts';
import { ed25519Pem, publicKeyId } from './public-key.ts';

export type CounterEntry = {
  /** The raw Ed25519 key that verifies its reports. */
  readonly key: Uint8Array;
  /** Drawn by the counter, and again whenever it may have lost its state. */
  readonly instance: Uint8Array;
};

const keyBytes = 32;
const instanceBytes = 24;

/** `<key>:<instance>`, both in hex. */
export const formatCounter = ({ key, instance }: CounterEntry): string =>
  `${toHex(key)}:${toHex(instance)}`;

/** Undefined unless the text is a result of `formatCounter`. */
export function parseCounter(text: string): CounterEntry | undefined {
  const [key, instance, ...others] = text.split(':', 3).map(fromHex);
  if (key?.length !== keyBytes || instance?.length !== instanceBytes) return undefined;
  return others.length === 0 ? { key, instance } : undefined;
}

/** Undefined if one of the texts is malformed. */
export function parseCounters(texts: readonly string[]): CounterEntry[] | undefined {
  const counters = texts.map(parseCounter);
  return counters.every((counter) => counter !== undefined) ? counters : undefined;
}

/** True if both are absent, or have the same key and the same instance. */
export function isSameCounter(a: CounterEntry | undefined, b: CounterEntry | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return equalBytes(a.key, b.key) && equalBytes(a.instance, b.instance);
}

type Holder = {
  readonly id: number;
  readonly identity: string;
  readonly counter?: CounterEntry | undefined;
};

/**
 * Throws an Error unless each consenter of a `hybrid` channel has a counter with a key of its own. A
 * counter with the key of a consenter would protect nothing, because that orderer could sign its reports.
 */
export function checkCounters(
  crypto: Crypto,
  model: FaultModelName,
  consenters: readonly Holder[],
): void {
  if (model !== 'hybrid') return;
  const owners = new Map(
    consenters.map(({ id, identity }) => [publicKeyId(identity), `consenter ${id}`]),
  );
  for (const { id, counter } of consenters) {
    if (counter === undefined)
      throw new Error(`consenter ${id} has no counter, which the fault model hybrid requires`);
    const name = `the counter of consenter ${id}`;
    const pem = ed25519Pem(counter.key);
    if (crypto.publicKey(pem) === undefined) throw new Error(`${name} has no valid Ed25519 key`);
    if (counter.instance.length !== instanceBytes)
      throw new Error(`${name} needs an instance of ${instanceBytes} bytes`);
    const owner = owners.get(publicKeyId(pem));
    if (owner !== undefined) throw new Error(`${name} has the same key as ${owner}`);
    owners.set(publicKeyId(pem), name);
  }
}
