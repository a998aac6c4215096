/**
 * The channel settings `strictBlocks` and `hardened` under Fabric's rules. Each is a policy of the group
 * Orderer, with the rule `ANY true` or `ANY false`. Nothing evaluates it. It is a policy for the same
 * reason as the fault model (`fault-model-policy.ts`): `configtxgen` can write it, and no tool drops it.
 */

import { equalBytes } from '../protobuf.ts';
import { type ConfigGroup, findOrdererPolicy, type Policy } from './config-tree.ts';
import { metaPolicy } from './encode-policy.ts';
import { ConfigError } from './message.ts';

export const switchPolicyNames = {
  strictBlocks: 'VerbatimStrictBlocks',
  hardened: 'VerbatimHardened',
} as const;

type PolicySwitch = keyof typeof switchPolicyNames;
export const policySwitches = Object.keys(switchPolicyNames) as PolicySwitch[];

export const switchPolicy = (isOn: boolean): Policy => metaPolicy('ANY', String(isOn));

/** Undefined if the config has no such policy, or one with another rule. The setting is off then. */
export function statedSwitch(
  channelGroup: ConfigGroup,
  setting: PolicySwitch,
): boolean | undefined {
  const policy = findOrdererPolicy(channelGroup, switchPolicyNames[setting]);
  return [true, false].find((isOn) => {
    const { type, value } = switchPolicy(isOn);
    return policy?.type === type && equalBytes(policy.value, value);
  });
}

/** Throws if an update would switch a setting off by accident, as a script that rewrites policies can. */
export function checkSwitchesKept(current: ConfigGroup, next: ConfigGroup): void {
  const dropped = policySwitches.find(
    (setting) =>
      statedSwitch(current, setting) === true && statedSwitch(next, setting) === undefined,
  );
  if (dropped === undefined) return;
  throw new ConfigError(
    `the update removes the policy ${switchPolicyNames[dropped]} or gives it an unknown rule: keep it, or change its rule to "ANY false"`,
  );
}
