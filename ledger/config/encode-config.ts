/**
 * Encodes the channel config as common.Config, in the form that Fabric's tools produce. The
 * encoding is canonical: to check that a config contains nothing unknown, decode it, encode it
 * again and compare.
 */

import { blockValidationPolicy } from '../fabric/block-validation.ts';
import {
  type ConfigGroup,
  capability,
  encodeConfig as encodeTree,
  newChannelGroup,
  newGroup,
  type Policy,
} from '../fabric/config-tree.ts';
import { empty } from '../protobuf.ts';
import { encodeMessage } from '../protobuf-messages.ts';
import type { Choices } from './choice-fields.ts';
import type { ChannelConfig } from './config.ts';
import { type ConsenterEntry, encodeConsenters } from './membership.ts';
import { anyonePolicy, majorityPolicy, signaturePolicy } from './policy.ts';
import { batchSizeOf, encodeConsensusMetadata } from './settings.ts';

export type ConfigContent = Pick<
  ChannelConfig,
  'sequence' | 'settings' | 'writers' | 'administrators' | 'spares' | 'consortium'
> & { readonly consenters: readonly ConsenterEntry[] };

/** `previous`: the settings of the config before it, if an update may change them. */
export function encodeConfig(config: ConfigContent, previous?: Choices): Uint8Array {
  return encodeTree({
    sequence: config.sequence,
    channelGroup: channelGroup(config, previous),
  });
}

function channelGroup(config: ConfigContent, previous: Choices | undefined): ConfigGroup {
  const policies = {
    Admins: majorityPolicy(config.administrators),
    Readers: anyonePolicy,
    Writers:
      config.settings.writers === 'anyone' ? anyonePolicy : signaturePolicy(1, config.writers),
  };
  const groups = { Orderer: ordererGroup(config, previous, policies) };
  return newChannelGroup('V3_0', { groups, policies });
}

function ordererGroup(
  { consenters, settings, spares = [], consortium }: ConfigContent,
  previous: Choices | undefined,
  policies: Record<string, Policy>,
): ConfigGroup {
  const metadata = encodeConsensusMetadata(settings, previous);
  // Only `hybrid` lists counters: orderers of earlier versions would encode a config without them.
  const entries =
    settings.faultModel === 'hybrid'
      ? consenters
      : consenters.map((consenter) => ({ ...consenter, counter: undefined }));
  return newGroup({
    values: {
      BatchSize: encodeMessage('BatchSize', batchSizeOf(settings)),
      BatchTimeout: encodeMessage('BatchTimeout', { timeout: '200ms' }),
      Capabilities: capability('V2_0'),
      ChannelRestrictions: empty,
      ConsensusType: encodeMessage('ConsensusType', { type: 'BFT', metadata }),
      Orderers: encodeConsenters(entries),
      ...(spares.length > 0 && { Spares: encodeMessage('Spares', { spares }) }),
      ...(consortium && { Members: encodeMessage('Members', consortium) }),
    },
    policies: {
      ...policies,
      // Fabric's peers verify block signatures by this policy.
      BlockValidation: blockValidationPolicy(consenters, settings.faultModel),
    },
  });
}
