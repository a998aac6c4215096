/**
 * The channel setting `strictBlocks` as a field of ConsensusType.metadata, in a channel under
 * Verbatim's rules. Under Fabric's rules a policy states it (`../fabric/strict-blocks-policy.ts`).
 */

import { getUint, withUintField } from '../protobuf.ts';

const strictBlocksField = 1014;
const values = { absent: 0, on: 1, off: 2 } as const;

export const hasStrictBlocksField = (metadata: Uint8Array): boolean =>
  getUint(metadata, strictBlocksField) === values.on;

/**
 * The metadata of a config with this value of the setting. `wasOn`: the value in the config before it.
 * Only the config that switches the setting off states that, which shows that no tool dropped the field.
 * Later configs omit it, because orderers of earlier versions compare them with their own encoding.
 */
export function withStrictBlocks(metadata: Uint8Array, isOn: boolean, wasOn = isOn): Uint8Array {
  const whenOff = wasOn ? values.off : values.absent;
  return withUintField(metadata, strictBlocksField, isOn ? values.on : whenOff);
}

/** Why the config with this metadata cannot follow one in which the setting has the value `wasOn`. */
export function droppedStrictBlocksError(metadata: Uint8Array, wasOn: boolean): string | undefined {
  if (!wasOn || getUint(metadata, strictBlocksField) !== values.absent) return undefined;
  return 'the update drops the setting strictBlocks: use a tool that keeps the setting, or state strictBlocks=false';
}
