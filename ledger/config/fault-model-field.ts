/**
 * The channel setting `faultModel` as a field of ConsensusType.metadata, in a channel under
 * Verbatim's rules. Under Fabric's rules a policy states the model (`../fabric/fault-model-policy.ts`).
 */

import { type FaultModelName, faultModelNames } from '../fault-model.ts';
import { getUint, withUintField } from '../protobuf.ts';

const faultModelField = 1013;
const values = { byzantine: 1, hybrid: 2, crash: 3 } as const;

/**
 * Undefined if the field is absent, which means `byzantine`. Throws an Error for a model of a later
 * version, whose quorum this one cannot know.
 */
export function statedFaultModel(metadata: Uint8Array): FaultModelName | undefined {
  const value = getUint(metadata, faultModelField);
  const name = faultModelNames.find((name) => values[name] === value);
  if (name !== undefined || value === 0) return name;
  throw new Error(`channel settings: faultModel has the value ${value}, unknown to this version`);
}

/**
 * The metadata of a config with the model `name` that follows one with the model `previous`. The other
 * fields keep their bytes. `byzantine` is stated only in the config that returns to it. There it shows
 * that no tool dropped the field. Later configs omit it, because orderers of earlier versions compare
 * them with their own encoding.
 */
export function withFaultModel(
  metadata: Uint8Array,
  name: FaultModelName,
  previous: FaultModelName = name,
): Uint8Array {
  const isOmitted = name === 'byzantine' && previous === 'byzantine';
  return withUintField(metadata, faultModelField, isOmitted ? 0 : values[name]);
}

/** Why the config with this metadata cannot follow one with the model `previous`. */
export function droppedFaultModelError(
  metadata: Uint8Array,
  previous: FaultModelName,
): string | undefined {
  if (previous === 'byzantine' || getUint(metadata, faultModelField) !== 0) return undefined;
  return `the update drops the setting faultModel, which is ${previous}: use a tool that keeps the setting, or state faultModel=byzantine`;
}
