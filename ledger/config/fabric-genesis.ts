/**
 * Creates the config block with which orderers and peers join a new channel, with the content that
 * Fabric's `configtxgen` writes and its default settings.
 */

import { formatAddress } from '../../base/text.ts';
import { blockValidationPolicy } from '../fabric/block-validation.ts';
import {
  type ConfigGroup,
  capability,
  encodeConfig,
  newChannelGroup,
  newGroup,
} from '../fabric/config-tree.ts';
import { countersOf } from '../fabric/counters-in-force.ts';
import { metaPolicy, rolePolicy } from '../fabric/encode-policy.ts';
import { withFastPath } from '../fabric/fast-path-field.ts';
import {
  faultModelPolicy,
  faultModelPolicyName,
  suitsTypeBft,
} from '../fabric/fault-model-policy.ts';
import { switchPolicy, switchPolicyNames } from '../fabric/switch-policies.ts';
import type { FabricConsenter } from '../fabric/values.ts';
import { type FaultModelName, faultModelOf } from '../fault-model.ts';
import { empty } from '../protobuf.ts';
import { encodeMessage } from '../protobuf-messages.ts';
import type { EnvelopeOptions } from './approval.ts';
import { encodeFirstBlock } from './first-block.ts';

type Address = { readonly host: string; readonly port: number };

type ChannelOrganisation = {
  /** Name of its group in the config. */
  readonly name: string;
  readonly mspId: string;
  /** msp.MSPConfig */
  readonly msp: Uint8Array;
};

/** The `nonce` gives two channels with the same name different chains. */
export type ChannelOptions = EnvelopeOptions & {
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
  /** The channel setting, which Fabric's programs ignore. Default: off. */
  readonly fastPath?: boolean;
  /** The same. */
  readonly strictBlocks?: boolean;
  readonly hardened?: boolean;
  /** Default: `byzantine`. In `hybrid`, each consenter has a counter. */
  readonly faultModel?: FaultModelName | undefined;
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
    const AnchorPeers = encodeMessage('AnchorPeers', { anchorPeers });
    const group = newGroup({
      values: { MSP: msp, ...(anchorPeers.length > 0 && { AnchorPeers }) },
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

/**
 * With the type BFT, the Gateway sends to all orderers, and peers notice one that withholds blocks. The
 * model `crash` needs neither, and the type etcdraft allows any number of consenters.
 */
function hasTypeBft({ peers, faultModel = 'byzantine', consenters }: ChannelOptions): boolean {
  const isSuited = suitsTypeBft(faultModelOf(faultModel, consenters.length));
  return peers === '3' && faultModel !== 'crash' && isSuited;
}

function ordererGroup(options: ChannelOptions): ConfigGroup {
  const { ordererOrganisation, consenters, fastPath = false, faultModel = 'byzantine' } = options;
  const isBft = hasTypeBft(options);
  const { name, mspId, msp } = ordererOrganisation;
  const addresses = consenters.map(formatAddress);
  const organisation = newGroup({
    values: { MSP: msp, Endpoints: encodeMessage('OrdererAddresses', { addresses }) },
    policies: {
      Readers: rolePolicy(mspId, 'member'),
      Writers: rolePolicy(mspId, 'member'),
      Admins: rolePolicy(mspId, 'admin'),
    },
  });
  const { type, metadata } = isBft
    ? { type: 'BFT', metadata: encodeMessage('BftOptions', bftOptions) }
    : {
        type: 'etcdraft',
        metadata: encodeMessage('RaftMetadata', { consenters, options: raftOptions }),
      };
  return newGroup({
    groups: { [name]: organisation },
    values: {
      BatchSize: encodeMessage('BatchSize', batchSize),
      BatchTimeout: encodeMessage('BatchTimeout', { timeout: '2s' }),
      Capabilities: capability('V2_0'),
      ChannelRestrictions: empty,
      ConsensusType: encodeMessage('ConsensusType', {
        type,
        metadata: withFastPath(metadata, fastPath),
      }),
      ...(isBft && {
        Orderers: encodeMessage('Orderers', { consenterMapping: consenters }),
      }),
    },
    policies: {
      ...metaPolicies,
      BlockValidation: blockValidationPolicy(consenters, faultModel),
      ...(options.strictBlocks && { [switchPolicyNames.strictBlocks]: switchPolicy(true) }),
      ...(options.hardened && { [switchPolicyNames.hardened]: switchPolicy(true) }),
      ...(faultModel !== 'byzantine' && {
        [faultModelPolicyName]: faultModelPolicy({
          name: faultModel,
          counters: countersOf(options),
        }),
      }),
    },
  });
}

const batchSize = { maxMessageCount: 500, absoluteMaxBytes: 10 << 20, preferredMaxBytes: 2 << 20 };

/** smartbft.Options with the defaults of Fabric's tools. */
const bftOptions = {
  requestBatchMaxCount: 100,
  requestBatchMaxBytes: 10 << 20,
  requestBatchMaxInterval: '50ms',
  incomingMessageBufferSize: 200,
  requestPoolSize: 400,
  requestForwardTimeout: '2s',
  requestComplainTimeout: '20s',
  requestAutoRemoveTimeout: '3m0s',
  viewChangeResendInterval: '5s',
  viewChangeTimeout: '20s',
  leaderHeartbeatTimeout: '1m0s',
  leaderHeartbeatCount: 10,
  collectTimeout: '1s',
};

/** etcdraft.Options with the defaults of Fabric's tools. */
const raftOptions = {
  tickInterval: '500ms',
  electionTick: 10,
  heartbeatTick: 1,
  maxInflightBlocks: 5,
  snapshotIntervalSize: 16 << 20,
};
