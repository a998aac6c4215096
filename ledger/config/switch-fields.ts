/**
 * The channel settings `strictBlocks`, `proofs` and `hardened` as fields of ConsensusType.metadata, in a channel
 * under Verbatim's rules. Under Fabric's rules `proofs` does not exist, and policies state the other two
 * (`../fabric/switch-policies.ts`).
 */

import { getUint, withUintField } from '../protobuf.ts';

const fields = { strictBlocks: 1014, proofs: 1015, hardened: 1016 } as const;
const values = { absent: 0, on: 1, off: 2 } as const;
const names = Object.keys(fields) as (keyof typeof fields)[];

export type Switches = { readonly [Name in keyof typeof fields]: boolean };

export const readSwitches = (metadata: Uint8Array): Switches => ({
  strictBlocks: getUint(metadata, fields.strictBlocks) === values.on,
  proofs: getUint(metadata, fields.proofs) === values.on,
  hardened: getUint(metadata, fields.hardened) === values.on,
});

/**
 * The metadata of a config with these switches. `previous`: those of the config before it.
 * Only the config that switches a setting off states that, which shows that no tool dropped the field.
 * Later configs omit it, because orderers of earlier versions compare them with their own encoding.
 */
export function withSwitches(metadata: Uint8Array, next: Switches, previous: Switches): Uint8Array {
  return names.reduce((result, name) => {
    const whenOff = previous[name] ? values.off : values.absent;
    return withUintField(result, fields[name], next[name] ? values.on : whenOff);
  }, metadata);
}

/** Why the config with this metadata cannot follow one with these switches. */
export function droppedSwitchError(metadata: Uint8Array, previous: Switches): string | undefined {
  const name = names.find(
    (each) => previous[each] && getUint(metadata, fields[each]) === values.absent,
  );
  return (
    name &&
    `the update drops the setting ${name}: use a tool that keeps the setting, or state ${name}=false`
  );
}
