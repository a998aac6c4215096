/**
 * Creates the config block with which orderers and peers join a new channel, with the content that
 * Fabric's `configtxgen` writes and its default settings.
 */
import { encodeFirstBlock } from '../../ledger/config/genesis.ts';
import { blockValidationPolicy } from '../../ledger/fabric/block-validation.ts';
import { type ConfigGroup, encodeConfig } from '../../ledger/fabric/config-tree.ts';
import {
  encodeBatchSize,
  encodeConsensusType,
  encodeConsenter,
  encodeEndpoints,
  encodeItems,
  encodeRaftConsenter,
  encodeRaftType,
} from '../../ledger/fabric/encode-values.ts';
import { capability, newChannelGroup, newGroup } from '../../ledger/fabric/new-group.ts';
import type { FabricConsenter } from '../../ledger/fabric/values.ts';
import { concat, empty, messageField, textField, uintField } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import { formatAddress } from '../machine/addresses.ts';
import { metaPolicy, rolePolicy } from './config-group.ts';

export type Address = { readonly host: string; readonly port: number };

export type ChannelOrganisation = {
  /** Name of its group in the config. */
  readonly name: string;
  readonly mspId: string;
  /** msp.MSPConfig */
  readonly msp: Uint8Array;
};

export type ChannelOptions = {
  readonly channel: string;
  /**
   * The oldest peers that can join. Peers of version 3 know the consenters of a BFT channel. For
   * those of version 2.5, the channel looks like one of a Raft network whose blocks need the
   * signatures of a quorum.
   */
  readonly peers: '3' | '2.5';
  readonly ordererOrganisation: ChannelOrganisation;
  readonly consenters: readonly FabricConsenter[];
  readonly peerOrganisations: readonly (ChannelOrganisation & {
    readonly anchorPeers: readonly Address[];
  })[];
  readonly timestampMs: number;
  /** 24 random bytes, which give two channels with the same name different chains. */
  readonly nonce: Uint8Array;
};

const metaPolicies = {
  Readers: metaPolicy('ANY', 'Readers'),
  Writers: metaPolicy('ANY', 'Writers'),
  Admins: metaPolicy('MAJORITY', 'Admins'),
};

/** Equal options give equal bytes. */
export function createConfigBlock(options: ChannelOptions): Uint8Array {
  const config = encodeConfig({ sequence: 0, channelGroup: channelGroup(options) });
  return encodeFirstBlock(options, config, 1);
}

function channelGroup(options: ChannelOptions): ConfigGroup {
  return newChannelGroup(options.peers === '3' ? 'V3_0' : 'V2_0', {
    groups: { Application: applicationGroup(options), Orderer: ordererGroup(options) },
    policies: metaPolicies,
  });
}

function applicationGroup({ peerOrganisations }: ChannelOptions): ConfigGroup {
  const groups = peerOrganisations.map(({ name, mspId, msp, anchorPeers }) => {
    const peers = anchorPeers.map(({ host, port }) =>
      messageField(
        proto.AnchorPeers.anchorPeers,
        textField(proto.AnchorPeer.host, host),
        uintField(proto.AnchorPeer.port, port),
      ),
    );
    const group = newGroup({
      values: { MSP: msp, ...(peers.length > 0 && { AnchorPeers: concat(peers) }) },
      policies: {
        Readers: rolePolicy(mspId, 'admin', 'peer', 'client'),
        Writers: rolePolicy(mspId, 'admin', 'client'),
        Admins: rolePolicy(mspId, 'admin'),
        Endorsement: rolePolicy(mspId, 'peer'),
      },
    });
    return [name, group] as const;
  });
  return newGroup({
    groups: Object.fromEntries(groups),
    values: { Capabilities: capability('V2_5') },
    policies: {
      ...metaPolicies,
      Endorsement: metaPolicy('MAJORITY', 'Endorsement'),
      LifecycleEndorsement: metaPolicy('MAJORITY', 'Endorsement'),
    },
  });
}

function ordererGroup({ peers, ordererOrganisation, consenters }: ChannelOptions): ConfigGroup {
  const { name, mspId, msp } = ordererOrganisation;
  const endpoints = consenters.map(({ host, port }) => formatAddress(host, port));
  const organisation = newGroup({
    values: { MSP: msp, Endpoints: encodeEndpoints(endpoints) },
    policies: {
      Readers: rolePolicy(mspId, 'member'),
      Writers: rolePolicy(mspId, 'member'),
      Admins: rolePolicy(mspId, 'admin'),
    },
  });
  return newGroup({
    groups: { [name]: organisation },
    values: {
      BatchSize: encodeBatchSize(500, 10 << 20, 2 << 20),
      BatchTimeout: textField(proto.BatchTimeout.timeout, '2s'),
      Capabilities: capability('V2_0'),
      ChannelRestrictions: empty,
      ...(peers === '3'
        ? {
            ConsensusType: encodeConsensusType('BFT', bftOptions),
            Orderers: encodeItems(consenters.map(encodeConsenter)),
          }
        : { ConsensusType: encodeRaftType(consenters.map(encodeRaftConsenter), raftOptions) }),
    },
    policies: { ...metaPolicies, BlockValidation: blockValidationPolicy(consenters) },
  });
}

/** smartbft.Options with the defaults of Fabric's tools. */
const bftOptions = concat([
  uintField(proto.BftOptions.requestBatchMaxCount, 100),
  uintField(proto.BftOptions.requestBatchMaxBytes, 10 << 20),
  textField(proto.BftOptions.requestBatchMaxInterval, '50ms'),
  uintField(proto.BftOptions.incomingMessageBufferSize, 200),
  uintField(proto.BftOptions.requestPoolSize, 400),
  textField(proto.BftOptions.requestForwardTimeout, '2s'),
  textField(proto.BftOptions.requestComplainTimeout, '20s'),
  textField(proto.BftOptions.requestAutoRemoveTimeout, '3m0s'),
  textField(proto.BftOptions.viewChangeResendInterval, '5s'),
  textField(proto.BftOptions.viewChangeTimeout, '20s'),
  textField(proto.BftOptions.leaderHeartbeatTimeout, '1m0s'),
  uintField(proto.BftOptions.leaderHeartbeatCount, 10),
  textField(proto.BftOptions.collectTimeout, '1s'),
]);

/** etcdraft.Options with the defaults of Fabric's tools. */
const raftOptions = concat([
  textField(proto.RaftOptions.tickInterval, '500ms'),
  uintField(proto.RaftOptions.electionTick, 10),
  uintField(proto.RaftOptions.heartbeatTick, 1),
  uintField(proto.RaftOptions.maxInflightBlocks, 5),
  uintField(proto.RaftOptions.snapshotIntervalSize, 16 << 20),
]);
