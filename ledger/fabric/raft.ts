/**
 * The consenters of channels whose consensus type is `etcdraft`. Fabric 2.5 has no other type, and
 * its peers refuse the value `Orderers`.
 */

import { equalBytes } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import { blockValidationPolicy, listedIdentities } from './block-validation.ts';
import type { ConfigGroup } from './config-tree.ts';
import { Message } from './message.ts';
import type { FabricConsenter } from './values.ts';

export type RaftMetadata = {
  readonly consenters: readonly RaftConsenter[];
  readonly options: RaftOptions | undefined;
};

export type RaftConsenter = Pick<
  FabricConsenter,
  'host' | 'port' | 'clientTlsCertificate' | 'serverTlsCertificate'
>;

type RaftOptions = {
  readonly tickInterval: string;
  readonly electionTick: number;
  readonly heartbeatTick: number;
  readonly maxInflightBlocks: number;
};

/** Parses etcdraft.ConfigMetadata. */
export function parseRaftMetadata(metadata: Uint8Array): RaftMetadata {
  const message = new Message(metadata);
  const options = message.message(proto.RaftMetadata.options);
  return {
    consenters: message.repeated(proto.RaftMetadata.consenters).map((bytes) => {
      const consenter = new Message(bytes);
      return {
        host: consenter.text(proto.RaftConsenter.host),
        port: consenter.uint32(proto.RaftConsenter.port),
        clientTlsCertificate: consenter.text(proto.RaftConsenter.clientTlsCert),
        serverTlsCertificate: consenter.text(proto.RaftConsenter.serverTlsCert),
      };
    }),
    options: options && parseOptions(options),
  };
}

function parseOptions(bytes: Uint8Array): RaftOptions {
  const message = new Message(bytes);
  return {
    tickInterval: message.text(proto.RaftOptions.tickInterval),
    electionTick: message.uint32(proto.RaftOptions.electionTick),
    heartbeatTick: message.uint32(proto.RaftOptions.heartbeatTick),
    maxInflightBlocks: message.uint32(proto.RaftOptions.maxInflightBlocks),
  };
}

/**
 * The consenters of the metadata, with the identities of the policy BlockValidation if it requires a
 * quorum of exactly these consenters. Otherwise each is identified by its TLS certificate, and belongs
 * to no organisation. Empty if the metadata is malformed: Fabric also reads such a config, and
 * refuses it only in a later check.
 */
export function readRaftConsenters(
  channelGroup: ConfigGroup,
  metadata: Uint8Array,
): readonly FabricConsenter[] {
  let consenters: readonly RaftConsenter[];
  try {
    ({ consenters } = parseRaftMetadata(metadata));
  } catch {
    return [];
  }
  const policy = channelGroup.groups.get('Orderer')?.policies.get('BlockValidation')?.policy;
  const listed = policy ? listedIdentities(policy) : [];
  const isQuorum =
    listed.length === consenters.length &&
    equalBytes(blockValidationPolicy(listed).value, policy?.value ?? new Uint8Array());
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
