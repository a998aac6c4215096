/** An epoch of the fault model `hybrid`, as its trusted counters know it. */
import type { CounterEpoch } from '../../counter/interface.ts';
import { toHex } from '../encoding/bytes.ts';
import type { Epoch } from './epoch.ts';

/** Undefined in the other fault models. */
export function counterEpochOf({ id, config, sequence }: Epoch): CounterEpoch | undefined {
  if (config.faultModel.name !== 'hybrid') return undefined;
  const members = config.consenters.map(({ counter }) => ({
    key: toHex(counter!.key),
    instance: toHex(counter!.instance),
  }));
  return { channel: config.channel, number: config.block, id: toHex(id), sequence, members };
}
