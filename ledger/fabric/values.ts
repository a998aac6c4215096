/**
 * Reads the values of a channel config. Peers refuse a config if they cannot parse one of them,
 * whether they use it or not, so all known values are read completely.
 */
import { proto } from '../protobuf-fields.ts';
import { readCapabilities } from './capabilities.ts';
import type { ConfigGroup } from './config-tree.ts';
import { ConfigError, inContext, Message } from './message.ts';

type Readers = Readonly<Record<string, (value: Uint8Array) => unknown>>;
type Values<Known extends Readers> = { readonly [Key in keyof Known]: ReturnType<Known[Key]> };

/** Reads the values of a group. An absent value is read as an empty message. */
export function readValues<Known extends Readers>(
  group: ConfigGroup,
  readers: Known,
): Values<Known> {
  return inContext('failed to deserialize values', () => {
    const unknown = [...group.values.keys()].find((key) => !Object.hasOwn(readers, key));
    if (unknown !== undefined) throw new ConfigError(`Unexpected key ${unknown}`);
    const values = Object.entries(readers).map(([key, read]) => [
      key,
      read(group.values.get(key)?.value ?? new Uint8Array()),
    ]);
    return Object.fromEntries(values) as Values<Known>;
  });
}

const textIn = (field: number) => (value: Uint8Array) => new Message(value).text(field);
/** common.OrdererAddresses, orderer.KafkaBrokers */
const readTexts = (value: Uint8Array) => new Message(value).texts(proto.OrdererAddresses.addresses);

export const channelValues = {
  HashingAlgorithm: textIn(proto.HashingAlgorithm.name),
  BlockDataHashingStructure: (value: Uint8Array) =>
    new Message(value).uint32(proto.BlockDataHashingStructure.width),
  OrdererAddresses: readTexts,
  Orderers: readConsenters,
  Consortium: textIn(proto.Consortium.name),
  Capabilities: readCapabilities,
} as const;

export const ordererValues = {
  ConsensusType: readConsensusType,
  BatchSize: readBatchSize,
  BatchTimeout: textIn(proto.BatchTimeout.timeout),
  KafkaBrokers: readTexts,
  ChannelRestrictions: (value: Uint8Array) =>
    new Message(value).uint(proto.ChannelRestrictions.maxCount),
  Orderers: readConsenters,
  Capabilities: readCapabilities,
} as const;

/** msp.MSPConfig, whose content `msp/` reads. */
function readMspConfig(value: Uint8Array): Uint8Array {
  const message = new Message(value);
  message.int32(proto.MSPConfig.type);
  message.bytes(proto.MSPConfig.config);
  return value;
}

export const ordererOrganizationValues = { MSP: readMspConfig, Endpoints: readTexts } as const;

export const applicationValues = {
  ACLs: (value: Uint8Array) =>
    new Message(value).map(proto.ACLs.acls, textIn(proto.APIResource.policyRef)),
  Capabilities: readCapabilities,
} as const;

export const applicationOrganizationValues = {
  MSP: readMspConfig,
  AnchorPeers: readAnchorPeers,
} as const;

function readAnchorPeers(value: Uint8Array) {
  return new Message(value).repeated(proto.Orderers.consenterMapping).map((bytes) => {
    const peer = new Message(bytes);
    return { host: peer.text(proto.AnchorPeer.host), port: peer.int32(proto.AnchorPeer.port) };
  });
}

function readBatchSize(value: Uint8Array) {
  const message = new Message(value);
  return {
    maxMessageCount: message.uint32(proto.BatchSize.maxMessageCount),
    absoluteMaxBytes: message.uint32(proto.BatchSize.absoluteMaxBytes),
    preferredMaxBytes: message.uint32(proto.BatchSize.preferredMaxBytes),
  };
}

function readConsensusType(value: Uint8Array) {
  const message = new Message(value);
  const state = (['normal', 'maintenance'] as const)[message.int32(proto.ConsensusType.state)];
  if (state === undefined) throw new ConfigError('the state of ConsensusType is unknown');
  return {
    type: message.text(proto.ConsensusType.type),
    metadata: message.bytes(proto.ConsensusType.metadata),
    state,
  };
}

export type FabricConsenter = {
  readonly id: number;
  readonly host: string;
  readonly port: number;
  readonly mspId: string;
  /** PEM, as are the TLS certificates. */
  readonly identity: string;
  readonly clientTlsCertificate: string;
  readonly serverTlsCertificate: string;
};

/** common.Orderers */
function readConsenters(value: Uint8Array): readonly FabricConsenter[] {
  return new Message(value).repeated(proto.Orderers.consenterMapping).map((bytes) => {
    const message = new Message(bytes);
    return {
      id: message.uint32(proto.Consenter.id),
      host: message.text(proto.Consenter.host),
      port: message.uint32(proto.Consenter.port),
      mspId: message.text(proto.Consenter.mspId),
      identity: message.text(proto.Consenter.identity),
      clientTlsCertificate: message.text(proto.Consenter.clientTlsCert),
      serverTlsCertificate: message.text(proto.Consenter.serverTlsCert),
    };
  });
}
