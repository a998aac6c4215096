/**
 * Encodes the channel config as common.Config, in the form that Fabric's tools produce. The
 * encoding is canonical: to check that a config contains nothing unknown, decode it, encode it
 * again and compare.
 */

import { serializedIdentity } from '../envelope.ts';
import { byzantineFaultModel } from '../fault-model.ts';
import { bytesField, concat, empty, messageField, textField, uintField } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import type { ChannelConfig } from './config.ts';
import { type ConsenterEntry, encodeConsenters } from './membership.ts';
import { anyonePolicy, majorityPolicy, signaturePolicy } from './policy.ts';
import { encodeBatchSize, encodeConsensusMetadata } from './settings.ts';

export type ConfigContent = Pick<
  ChannelConfig,
  'sequence' | 'settings' | 'writers' | 'administrators'
> & { readonly consenters: readonly ConsenterEntry[] };

export function encodeConfig(config: ConfigContent): Uint8Array {
  return concat([
    uintField(proto.Config.sequence, config.sequence),
    messageField(proto.Config.channelGroup, channelGroup(config)),
  ]);
}

function channelGroup(config: ConfigContent): Uint8Array {
  const policies = {
    Admins: majorityPolicy(config.administrators),
    Readers: anyonePolicy,
    Writers:
      config.settings.writers === 'anyone' ? anyonePolicy : signaturePolicy(1, config.writers),
  };
  return group({
    groups: { Orderer: ordererGroup(config, policies) },
    values: {
      BlockDataHashingStructure: uintField(proto.BlockDataHashingStructure.width, 2 ** 32 - 1),
      Capabilities: capability('V3_0'),
      HashingAlgorithm: textField(proto.HashingAlgorithm.name, 'SHA256'),
    },
    policies,
  });
}

function ordererGroup(
  { consenters, settings }: ConfigContent,
  policies: Record<string, Uint8Array>,
): Uint8Array {
  const identities = consenters.map(({ mspId, identity }) => serializedIdentity(mspId, identity));
  return group({
    groups: {},
    values: {
      BatchSize: encodeBatchSize(settings),
      BatchTimeout: textField(proto.BatchTimeout.timeout, '200ms'),
      Capabilities: capability('V2_0'),
      ChannelRestrictions: empty,
      ConsensusType: concat([
        textField(proto.ConsensusType.type, 'BFT'),
        bytesField(proto.ConsensusType.metadata, encodeConsensusMetadata(settings)),
      ]),
      Orderers: encodeConsenters(consenters),
    },
    policies: {
      ...policies,
      // Fabric's peers verify block signatures by this policy.
      BlockValidation: signaturePolicy(byzantineFaultModel(consenters.length).quorum, identities),
    },
  });
}

/** common.Capabilities with one entry. */
function capability(name: string): Uint8Array {
  return messageField(
    proto.Capabilities.capabilities,
    textField(proto.MapEntry.key, name),
    messageField(proto.MapEntry.value),
  );
}

type Group = {
  readonly groups: Record<string, Uint8Array>;
  readonly values: Record<string, Uint8Array>;
  readonly policies: Record<string, Uint8Array>;
};

/**
 * common.ConfigGroup. Every element has version 0 and the modification policy Admins; maps are
 * sorted by key.
 */
function group({ groups, values, policies }: Group): Uint8Array {
  const modPolicy = (number: number) => textField(number, 'Admins');
  const entries = (number: number, map: Record<string, Uint8Array>) =>
    Object.keys(map)
      .sort((a, b) => (a < b ? -1 : 1))
      .map((key) =>
        messageField(
          number,
          textField(proto.MapEntry.key, key),
          messageField(proto.MapEntry.value, map[key] ?? empty),
        ),
      );
  const withModPolicy = (map: Record<string, Uint8Array>) =>
    Object.fromEntries(
      Object.entries(map).map(([key, value]) => [
        key,
        concat([
          bytesField(proto.ConfigValue.value, value),
          modPolicy(proto.ConfigValue.modPolicy),
        ]),
      ]),
    );
  return concat([
    ...entries(proto.ConfigGroup.groups, groups),
    ...entries(proto.ConfigGroup.values, withModPolicy(values)),
    ...entries(proto.ConfigGroup.policies, withModPolicy(policies)),
    modPolicy(proto.ConfigGroup.modPolicy),
  ]);
}
