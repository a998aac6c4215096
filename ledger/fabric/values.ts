/**
 * Reads the values of a channel config. Peers refuse a config if they cannot parse one of them,
 * whether they use it or not, so all known values are read completely.
 */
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

const readText = (value: Uint8Array) => new Message(value).text(1);
/** common.OrdererAddresses, orderer.KafkaBrokers */
const readTexts = (value: Uint8Array) => new Message(value).texts(1);

export const channelValues = {
  HashingAlgorithm: readText,
  BlockDataHashingStructure: (value: Uint8Array) => new Message(value).uint32(1),
  OrdererAddresses: readTexts,
  Orderers: readConsenters,
  Consortium: readText,
  Capabilities: readCapabilities,
} as const;

export const ordererValues = {
  ConsensusType: readConsensusType,
  BatchSize: readBatchSize,
  BatchTimeout: readText,
  KafkaBrokers: readTexts,
  ChannelRestrictions: (value: Uint8Array) => new Message(value).uint(1),
  Orderers: readConsenters,
  Capabilities: readCapabilities,
} as const;

/** msp.MSPConfig, whose content `msp/` reads. */
function readMspConfig(value: Uint8Array): Uint8Array {
  const message = new Message(value);
  message.int32(1);
  message.bytes(2);
  return value;
}

export const ordererOrganizationValues = { MSP: readMspConfig, Endpoints: readTexts } as const;

export const applicationValues = {
  ACLs: (value: Uint8Array) => new Message(value).map(1, readText),
  Capabilities: readCapabilities,
} as const;

export const applicationOrganizationValues = {
  MSP: readMspConfig,
  AnchorPeers: readAnchorPeers,
} as const;

function readAnchorPeers(value: Uint8Array) {
  return new Message(value).repeated(1).map((bytes) => {
    const peer = new Message(bytes);
    return { host: peer.text(1), port: peer.int32(2) };
  });
}

function readBatchSize(value: Uint8Array) {
  const message = new Message(value);
  return {
    maxMessageCount: message.uint32(1),
    absoluteMaxBytes: message.uint32(2),
    preferredMaxBytes: message.uint32(3),
  };
}

function readConsensusType(value: Uint8Array) {
  const message = new Message(value);
  const state = (['normal', 'maintenance'] as const)[message.int32(3)];
  if (state === undefined) throw new ConfigError('the state of ConsensusType is unknown');
  return { type: message.text(1), metadata: message.bytes(2), state };
}

export type Consenter = {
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
function readConsenters(value: Uint8Array): readonly Consenter[] {
  return new Message(value).repeated(1).map((bytes) => {
    const message = new Message(bytes);
    return {
      id: message.uint32(1),
      host: message.text(2),
      port: message.uint32(3),
      mspId: message.text(4),
      identity: message.text(5),
      clientTlsCertificate: message.text(6),
      serverTlsCertificate: message.text(7),
    };
  });
}
