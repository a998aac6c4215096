/**
 * The channel setting `strictBlocks` under Fabric's rules: the policy `VerbatimStrictBlocks` of the group
 * Orderer, with the rule `ANY true` or `ANY false`. Nothing evaluates it. It is a policy for the same
 * reason as the fault model (`fault-model-policy.ts`): `configtxgen` can write it, and no tool drops it.
 */

import { equalBytes } from '../protobuf.ts';
import type { ConfigGroup, Policy } from './config-tree.ts';
import { metaPolicy } from './encode-policy.ts';
import { ConfigError } from './message.ts';

export const strictBlocksPolicyName = 'VerbatimStrictBlocks';

export const strictBlocksPolicy = (isOn: boolean): Policy => metaPolicy('ANY', String(isOn));

/** Undefined if the config has no such policy, or one with another rule. The setting is off then. */
export function statedStrictBlocks(channelGroup: ConfigGroup): boolean | undefined {
  const policy = channelGroup.groups.get('Orderer')?.policies.get(strictBlocksPolicyName)?.policy;
  return [true, false].find((isOn) => {
    const { type, value } = strictBlocksPolicy(isOn);
    return policy?.type === type && equalBytes(policy.value, value);
  });
}

/** Throws if an update would switch the setting off by accident, as a script that rewrites policies can. */
export function checkStrictBlocksKept(current: ConfigGroup, next: ConfigGroup): void {
  if (statedStrictBlocks(current) !== true || statedStrictBlocks(next) !== undefined) return;
  throw new ConfigError(
    `the update removes the policy ${strictBlocksPolicyName} or gives it an unknown rule: keep it, or change its rule to "ANY false"`,
  );
}
