/**
 * The consenters of channels whose consensus type is `etcdraft`. Fabric 2.5 has no other type, and
 * its peers refuse the value `Orderers`.
 */

import { attempt } from '../../base/attempt.ts';
import type { FaultModelName } from '../fault-model.ts';
import type { Fields } from '../protobuf-messages.ts';
import { isQuorumPolicy, listedIdentities } from './block-validation.ts';
import { type ConfigGroup, findOrdererPolicy } from './config-tree.ts';
import { parseMessage } from './message.ts';
import type { FabricConsenter } from './values.ts';

export type RaftMetadata = Fields<'RaftMetadata'>;
export type RaftConsenter = Fields<'RaftConsenter'>;

/** Parses etcdraft.ConfigMetadata. */
export const parseRaftMetadata = (metadata: Uint8Array) => parseMessage('RaftMetadata', metadata);

/**
 * The consenters of the metadata, with the identities of the policy BlockValidation if it requires a
 * quorum of exactly these consenters. Otherwise each is identified by its TLS certificate, and belongs
 * to no organisation. Empty if the metadata is malformed: Fabric also reads such a config, and
 * refuses it only in a later check.
 */
export function readRaftConsenters(
  channelGroup: ConfigGroup,
  metadata: Uint8Array,
  model: FaultModelName,
): readonly FabricConsenter[] {
  const consenters = attempt(() => parseRaftMetadata(metadata).consenters);
  if (consenters === undefined) return [];
  const policy = findOrdererPolicy(channelGroup, 'BlockValidation');
  const listed = policy ? listedIdentities(policy) : [];
  // The Byzantine quorum counts in every model, so that a mismatch with the model can be reported.
  const isQuorum =
    listed.length === consenters.length &&
    [model, 'byzantine' as const].some((each) => isQuorumPolicy(channelGroup, listed, each));
  return consenters.map((consenter, index) => {
    const { mspId, identity } = (isQuorum ? listed[index] : undefined) ?? {
      mspId: '',
      identity: consenter.clientTlsCertificate,
    };
    return { id: index + 1, mspId, identity, ...consenter };
  });
}

/** False in configs of Fabric's Raft orderers, which list TLS certificates only. */
export function hasConsenterIdentities({
  consensus,
  consenters,
}: {
  readonly consensus: { readonly type: string };
  readonly consenters: readonly FabricConsenter[];
}): boolean {
  return consensus.type !== 'etcdraft' || consenters.every(({ mspId }) => mspId !== '');
}
