/** Encodes the consenters of a channel config in the two forms that it can have. */
import type { FabricConsenter } from '../../ledger/fabric/values.ts';
import { concat, messageField, textField, uintField } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';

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
export function encodeRaftConsenter(consenter: FabricConsenter): Uint8Array {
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
