/**
 * The trusted counters in force under a config of the fault model `hybrid`. A restart gives a counter
 * another instance, but cannot change the config, which only administrators may do (`restart.ts`). So
 * the envelope around each config lists the counters in force, in a field that peers ignore. Each
 * orderer checks that list against the previous config block before the config takes effect. A reader
 * therefore needs only the newest config block, and not the history of the chain.
 */

import { type CounterEntry, formatCounter, isSameCounter, parseCounters } from '../counters.ts';
import { textField } from '../protobuf.ts';
import { ConfigError, Message } from './message.ts';
import type { FabricConsenter } from './values.ts';

/** A field of common.ConfigEnvelope. */
const countersField = 1001;

type Holders = { readonly consenters: readonly Pick<FabricConsenter, 'counter'>[] };

/** In the order of the consenters. Empty unless the model is `hybrid`. */
export const countersOf = ({ consenters }: Holders): CounterEntry[] =>
  consenters.flatMap(({ counter }) => counter ?? []);

/** Empty if there are no counters. */
export const encodeCountersInForce = (counters: readonly CounterEntry[]): Uint8Array =>
  textField(countersField, counters.map(formatCounter).join(','));

/**
 * `configEnvelope`: the common.ConfigEnvelope of `config`. Without the field, as in block 0 and in
 * blocks of Fabric's orderers, the counters of the config are in force. Throws if it is malformed.
 */
export function readCountersInForce(config: Holders, configEnvelope: Uint8Array): CounterEntry[] {
  const listed = countersOf(config);
  const text = listed.length === 0 ? '' : new Message(configEnvelope).text(countersField);
  const counters = text === '' ? listed : parseCounters(text.split(','));
  if (counters?.length === listed.length) return counters;
  throw new ConfigError('the envelope of the config does not list a counter for each consenter');
}

/**
 * The counters in force under `next`, if `inForce` are those under `current`. A counter stays in force
 * until administrators change its entry in the config.
 */
export function carryCounters(
  current: Holders,
  inForce: readonly CounterEntry[],
  next: Holders,
): CounterEntry[] {
  const before = countersOf(current);
  return countersOf(next).map(
    (listed) => inForce[before.findIndex((other) => isSameCounter(other, listed))] ?? listed,
  );
}
