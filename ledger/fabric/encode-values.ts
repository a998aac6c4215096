/** Encodes the values of a channel config. `values.ts` reads them. */
import { bytesField, concat, messageField, textField, uintField } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import type { RaftConsenter } from './raft.ts';
import type { FabricConsenter } from './values.ts';

/** common.Consenter, an item of common.Orderers in BFT channels. */
export function encodeConsenter(consenter: FabricConsenter): Uint8Array {
  return concat([
    uintField(proto.Consenter.id, consenter.id),
    textField(proto.Consenter.host, consenter.host),
    uintField(proto.Consenter.port, consenter.port),
    textField(proto.Consenter.mspId, consenter.mspId),
    textField(proto.Consenter.identity, consenter.identity),
    textField(proto.Consenter.clientTlsCert, consenter.clientTlsCertificate),
    textField(proto.Consenter.serverTlsCert, consenter.serverTlsCertificate),
  ]);
}

/** etcdraft.Consenter, an item of etcdraft.ConfigMetadata in Raft channels. */
export function encodeRaftConsenter(consenter: RaftConsenter): Uint8Array {
  return concat([
    textField(proto.RaftConsenter.host, consenter.host),
    uintField(proto.RaftConsenter.port, consenter.port),
    textField(proto.RaftConsenter.clientTlsCert, consenter.clientTlsCertificate),
    textField(proto.RaftConsenter.serverTlsCert, consenter.serverTlsCertificate),
  ]);
}

/** common.Orderers, and the first field of etcdraft.ConfigMetadata */
export function encodeItems(items: readonly Uint8Array[]): Uint8Array {
  return concat(items.map((item) => messageField(proto.Orderers.consenterMapping, item)));
}

/** orderer.ConsensusType of a channel that is not in maintenance mode. */
export function encodeConsensusType(type: string, metadata: Uint8Array): Uint8Array {
  return concat([
    textField(proto.ConsensusType.type, type),
    bytesField(proto.ConsensusType.metadata, metadata),
  ]);
}

/** orderer.ConsensusType of a Raft channel. `consenters`: etcdraft.Consenter */
export function encodeRaftType(consenters: readonly Uint8Array[], options: Uint8Array): Uint8Array {
  const metadata = [encodeItems(consenters), messageField(proto.RaftMetadata.options, options)];
  return encodeConsensusType('etcdraft', concat(metadata));
}

/** orderer.BatchSize */
export function encodeBatchSize(countMax: number, bytesMax: number, bytesPreferred: number) {
  return concat([
    uintField(proto.BatchSize.maxMessageCount, countMax),
    uintField(proto.BatchSize.absoluteMaxBytes, bytesMax),
    uintField(proto.BatchSize.preferredMaxBytes, bytesPreferred),
  ]);
}

/** common.OrdererAddresses */
export const encodeEndpoints = (addresses: readonly string[]): Uint8Array =>
  concat(addresses.map((address) => textField(proto.OrdererAddresses.addresses, address)));
