/**
 * Reads the chain of a Fabric peer. After a restore, peers may have blocks that no orderer has. They
 * keep the orderers' signatures, so the orderers can verify these blocks and take them back.
 */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { DeliverClient } from '../../fabric/channels/deliver-client.ts';
import { encodeBlock, parseBlock } from '../../ledger/block.ts';
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import { empty, fromUtf8 } from '../../ledger/protobuf.ts';
import { loadAdministrator } from './change-consenters.ts';
import { type AdminTls, readAdminTls } from './participation.ts';

export type PeerAccess = {
  /** Host and port. */
  readonly address: string;
  /** A member of the peer's organisation: its MSP ID and MSP folder. */
  readonly reader: { readonly id: string; readonly folder: string };
  /** True if the operator has named this peer, so that it is an error if it does not answer. */
  readonly isNamed: boolean;
};

const blocksPerRequest = 200;
const bytesPerRequest = 100 << 20;

/**
 * `adminTls`: undefined in a network without TLS. If the peer asks for a client certificate, it gets
 * the one in the folder `tls` beside the reader's MSP folder, or else this one.
 */
export function connectToPeer(
  { address, reader }: PeerAccess,
  { channel, tlsRoots }: FabricConfig,
  adminTls: AdminTls | undefined,
): DeliverClient {
  const tlsFolder = join(dirname(reader.folder), 'tls');
  const files =
    adminTls && (existsSync(join(tlsFolder, 'client.key')) ? readAdminTls(tlsFolder) : adminTls);
  const tls = files && {
    roots: tlsRoots.map(fromUtf8),
    certificate: files.cert.toString(),
    privateKey: files.key.toString(),
  };
  const identity = loadAdministrator(reader.id, reader.folder);
  return new DeliverClient({ address, channel, identity, tls, isPeer: true });
}

/** Some blocks from this one on, as the orderers stored them. Empty if the peer has none. */
export async function readPeerBlocks(peer: DeliverClient, from: number): Promise<Uint8Array[]> {
  return (await peer.blocks(from, blocksPerRequest, bytesPerRequest)).map(withoutPeerMetadata);
}

/** A peer writes its verdicts on the transactions, and a hash of its state, into the last three slots. */
function withoutPeerMetadata(bytes: Uint8Array): Uint8Array {
  const block = parseBlock(bytes);
  if (block === undefined) return bytes;
  return encodeBlock({ ...block, metadata: [...block.metadata.slice(0, 2), empty, empty, empty] });
}
