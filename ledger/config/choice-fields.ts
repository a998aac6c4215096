/**
 * The channel settings that choose among a few values, as fields of ConsensusType.metadata. Under Fabric's rules
 * `proofs` does not exist, and policies state `faultModel`, `strictBlocks` and `hardened`
 * (`../fabric/fault-model-policy.ts`, `../fabric/switch-policies.ts`).
 */
import { fastPathField } from '../fabric/fast-path-field.ts';
import { getUint, uintField } from '../protobuf.ts';

/**
 * The name of each setting, the number of its field, and its values by their numbers in that field. The number 0 is an
 * absent field, and stands for the default.
 *
 * Some defaults have a second number. It is written only in the config that returns to the default, where it shows that
 * no tool has dropped the field. Later configs omit it, because orderers of earlier versions compare them with their
 * own encoding.
 */
const choiceFields = [
  ['verify', 1010, ['weak-quorum', 'all']],
  ['pruning', 1011, ['forbidden', 'allowed']],
  ['fastPath', fastPathField, [false, true]],
  ['faultModel', 1013, ['byzantine', 'byzantine', 'hybrid', 'crash']],
  ['strictBlocks', 1014, [false, true, false]],
  ['proofs', 1015, [false, true, false]],
  ['hardened', 1016, [false, true, false]],
] as const;

export type Choices = { readonly [Row in (typeof choiceFields)[number] as Row[0]]: Row[2][number] };

const numberOf = (values: readonly unknown[], value: unknown): number => values.lastIndexOf(value);

/** `previous`: the settings of the config before this one. */
export const encodeChoices = (next: Choices, previous: Choices): Uint8Array[] =>
  choiceFields.map(([name, field, values]) => {
    const staysDefault = next[name] === values[0] && previous[name] === values[0];
    return uintField(field, staysDefault ? 0 : numberOf(values, next[name]));
  });

/**
 * Reads the named settings, or all. An unknown value counts as the default, except that the fault model of a later
 * version throws an Error, because this version cannot know its quorum.
 */
export function readChoices(
  metadata: Uint8Array,
  names?: readonly (keyof Choices)[],
): Partial<Choices> {
  const wanted = choiceFields.filter(([name]) => names?.includes(name) ?? true);
  const entries = wanted.map(([name, field, values]) => {
    const number = getUint(metadata, field);
    if (name === 'faultModel' && number >= values.length)
      throw new Error(
        `channel settings: faultModel has the value ${number}, unknown to this version`,
      );
    return [name, values[number] ?? values[0]];
  });
  return Object.fromEntries(entries);
}

/** Why the config with this metadata cannot follow one with these settings. */
export function droppedChoiceError(metadata: Uint8Array, previous: Choices): string | undefined {
  for (const [name, field, values] of choiceFields) {
    const mustBeStated = previous[name] !== values[0] && numberOf(values, values[0]) > 0;
    if (mustBeStated && getUint(metadata, field) === 0)
      return `the update drops the setting ${name}, which is ${previous[name]}: use a tool that keeps the setting, or state ${name}=${values[0]}`;
  }
  return undefined;
}
