/**
 * The peers in the chain restart of a channel. After a restore, they may have blocks that no orderer has, and could not
 * follow the orderers afterwards. They keep the orderers' signatures, so the orderers can verify these blocks and take them back.
 */

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { DeliverClient } from '../../fabric/channels/deliver-client.ts';
import { encodeBlock, parseBlock } from '../../ledger/block.ts';
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import { empty, fromUtf8 } from '../../ledger/protobuf.ts';
import type { PeerChains } from '../../orderer/restart/operator/procedure.ts';
import { Progress } from '../terminal/progress.ts';
import { loadAdministrator } from './change-consenters.ts';
import { type AdminTls, readAdminTls } from './participation.ts';

type Append = (blocks: readonly Uint8Array[]) => Promise<void>;
type Peer = { readonly chain: DeliverClient; readonly height: number };

export type PeerOptions = {
  readonly tls: AdminTls | undefined;
  readonly peers: readonly PeerAccess[];
  /** True if the restart may go on although no peer answers, or not all of them. */
  readonly isWithoutPeers?: boolean;
};

/** `height`: the number of blocks that the orderers have. Throws a Failure if a named peer does not answer. */
export async function connectToPeers(
  config: FabricConfig,
  height: number,
  { tls, peers: wanted, isWithoutPeers }: PeerOptions,
  append: Append,
): Promise<PeerChains> {
  const { channel } = config;
  const [peers, silent]: [Peer[], string[]] = [[], []];
  for (const access of wanted) {
    const chain = connectToPeer(access, config, tls);
    try {
      peers.push({ chain, height: await chain.height(0) });
    } catch (error) {
      chain.close();
      const why = `does not deliver "${channel}" (${(error as Error).message})`;
      if (access.isNamed) throw new Failure('unreachable', `The peer at ${access.address} ${why}.`);
      silent.push(access.address);
    }
  }
  return {
    height: Math.max(0, ...peers.map((peer) => peer.height)),
    notes: [
      `The orderers have the blocks of "${channel}" up to ${height - 1}.`,
      ...peers.map((peer) => `The peer at ${peer.chain.name} has those up to ${peer.height - 1}.`),
      ...silent.map((address) => `No peer at ${address} delivers this channel now.`),
    ],
    problem: isWithoutPeers ? undefined : describeUnaskedPeers(channel, peers, silent),
    async copyBlocks() {
      for (const peer of peers) await copyFromPeer(channel, append, peer, height);
    },
    close() {
      for (const { chain } of peers) chain.close();
    },
  };
}

/** Why later blocks at peers cannot be ruled out; undefined if there are peers, and all have answered. */
function describeUnaskedPeers(
  channel: string,
  peers: readonly Peer[],
  silent: readonly string[],
): string | undefined {
  if (peers.length > 0 && silent.length === 0) return undefined;
  const cause =
    silent.length > 0
      ? `No peer at ${silent.join(', ')} delivers "${channel}"`
      : `No peer of "${channel}" was named`;
  return `${cause}, so peers may have later blocks, which the chain restart would abandon. Start the peers, and name those at other addresses with --peer. If no such peer is left, add --without-peers.`;
}

/** Gives every orderer the peer's blocks from `height` on. It begins one block earlier, so that a peer with another chain is rejected. */
async function copyFromPeer(
  channel: string,
  append: Append,
  { chain, height: peerHeight }: Peer,
  height: number,
): Promise<void> {
  const progress = new Progress();
  for (let next = Math.min(height, peerHeight) - 1; next < peerHeight;) {
    try {
      const blocks = await chain.blocks(next, blocksPerRequest, bytesPerRequest);
      // A peer that joined by a snapshot has no earlier blocks.
      if (blocks.length === 0 && next >= height) throw new Error(`it lacks block ${next}`);
      await append(blocks.map(withoutPeerMetadata));
      next += Math.max(1, blocks.length);
    } catch (error) {
      const { message } = error as Error;
      throw new Failure(
        'rejected',
        `The blocks of the peer at ${chain.name} were not copied, so no chain restart of "${channel}" was made: ${message}`,
      );
    }
    progress.update(next, `Copying from ${chain.name}: ${next} of ${peerHeight} blocks`);
  }
}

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
function connectToPeer(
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

/** A peer writes its verdicts on the transactions, and a hash of its state, into the last three slots. */
function withoutPeerMetadata(bytes: Uint8Array): Uint8Array {
  const block = parseBlock(bytes);
  if (block === undefined) return bytes;
  return encodeBlock({ ...block, metadata: [...block.metadata.slice(0, 2), empty, empty, empty] });
}
