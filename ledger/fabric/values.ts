/**
 * Reads the values of a channel config. Peers refuse a config if they cannot parse one of them,
 * whether they use it or not, so all known values are read completely.
 */

import type { CounterEntry } from '../counters.ts';
import type { Fields } from '../protobuf-messages.ts';
import { readCapabilities } from './capabilities.ts';
import type { ConfigGroup } from './config-tree.ts';
import { ConfigError, inContext, parseMessage } from './message.ts';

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

/** common.OrdererAddresses, orderer.KafkaBrokers */
const readAddresses = (value: Uint8Array) => parseMessage('OrdererAddresses', value).addresses;
const readConsenters = (value: Uint8Array) => parseMessage('Orderers', value).consenterMapping;

export type FabricConsenter = Fields<'Consenter'> & {
  /** Only in the fault model `hybrid`. Another instance may be in force (`counters-in-force.ts`). */
  readonly counter?: CounterEntry | undefined;
};

/** The values that each kind of group may have. */
export const valueReaders = {
  channel: {
    HashingAlgorithm: (value) => parseMessage('HashingAlgorithm', value).name,
    BlockDataHashingStructure: (value) => parseMessage('BlockDataHashingStructure', value).width,
    OrdererAddresses: readAddresses,
    Orderers: readConsenters,
    Consortium: (value) => parseMessage('Consortium', value),
    Capabilities: readCapabilities,
  },
  orderer: {
    ConsensusType: readConsensusType,
    BatchSize: (value) => parseMessage('BatchSize', value),
    BatchTimeout: (value) => parseMessage('BatchTimeout', value).timeout,
    KafkaBrokers: readAddresses,
    ChannelRestrictions: (value) => parseMessage('ChannelRestrictions', value),
    Orderers: readConsenters,
    Capabilities: readCapabilities,
  },
  ordererOrganization: { MSP: readMspConfig, Endpoints: readAddresses },
  application: {
    ACLs: (value) => parseMessage('ACLs', value),
    Capabilities: readCapabilities,
  },
  applicationOrganization: {
    MSP: readMspConfig,
    AnchorPeers: (value) => parseMessage('AnchorPeers', value),
  },
} satisfies Record<string, Readers>;

/** msp.MSPConfig, whose content `msp/` reads. */
function readMspConfig(value: Uint8Array): Uint8Array {
  parseMessage('MSPConfig', value);
  return value;
}

function readConsensusType(value: Uint8Array) {
  const consensus = parseMessage('ConsensusType', value);
  const state = (['normal', 'maintenance'] as const)[consensus.state];
  if (state === undefined) throw new ConfigError('the state of ConsensusType is unknown');
  return { ...consensus, state };
}
