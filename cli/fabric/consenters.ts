/** Encodes the consenters of a channel config in the two forms that it can have. */
import type { Consenter } from '../../ledger/fabric/values.ts';
import { concat, messageField, textField, uintField } from '../../ledger/protobuf.ts';

/** common.Consenter, an item of common.Orderers in BFT channels. */
export function encodeConsenter(consenter: Consenter): Uint8Array {
  return concat([
    uintField(1, consenter.id),
    textField(2, consenter.host),
    uintField(3, consenter.port),
    textField(4, consenter.mspId),
    textField(5, consenter.identity),
    textField(6, consenter.clientTlsCertificate),
    textField(7, consenter.serverTlsCertificate),
  ]);
}

/** etcdraft.Consenter, an item of etcdraft.ConfigMetadata in Raft channels. */
export function encodeRaftConsenter(consenter: Consenter): Uint8Array {
  return concat([
    textField(1, consenter.host),
    uintField(2, consenter.port),
    textField(3, consenter.clientTlsCertificate),
    textField(4, consenter.serverTlsCertificate),
  ]);
}

/** common.Orderers, and the first field of etcdraft.ConfigMetadata */
export function encodeItems(items: readonly Uint8Array[]): Uint8Array {
  return concat(items.map((item) => messageField(1, item)));
}

/** `host:port`, with an IPv6 address in brackets. */
export function formatAddress(host: string, port: number): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}
