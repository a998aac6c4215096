/**
 * One port for clients and for other orderers, since firewalls between organisations open no other.
 * The first bytes of a connection tell which it is.
 */
import { createServer, type Server, type Socket } from 'node:net';
import { ConnectionLimit } from '../../api/limits/connection-limit.ts';
import { takeSpareDescriptors } from '../../api/limits/descriptors.ts';
import { toHex } from '../../ledger/text.ts';
import { clusterOfTunnel, isTls } from '../../orderer/transport/tls-tunnels.ts';
import { duplicateSocket } from '../../rdma-binding/sockets.ts';
import type { ThreadChannel } from './thread-channel.ts';

export type SharedPortOptions = {
  /** Takes over the connection of a client, whose first bytes can still be read from it. */
  readonly onClient: (socket: Socket) => void;
  readonly channels: () => readonly Pick<ThreadChannel, 'cluster' | 'connect'>[];
  /** Time in which a connection must send its first bytes, ms. */
  readonly timeoutMs: number;
};

/**
 * The first message of an orderer (`orderer/transport/handshake.ts`): the length of its record, a
 * frame header of 32 bytes, the type of the message, and the cluster.
 */
const clusterOffset = 4 + 32 + 1;
const clusterBytes = 32;
const recordBytesMax = 4096;

/** Connections that have not sent their first bytes yet. */
const connectionsMax = 20_000;

/** The copy, the socket of the channel, and the pair of sockets of a tunnel. */
const tunnelDescriptors = 4;

/** The cluster, in hex, if the connection is one of an orderer. `other`: it is one of a client. */
function clusterOf(first: Buffer): ReturnType<typeof clusterOfTunnel> {
  if (first.length < 4) return 'incomplete';
  // No greeting of TLS or HTTP/2 begins with such a length.
  if (first.readUInt32LE(0) > recordBytesMax)
    return isTls(first) ? clusterOfTunnel(first) : 'other';
  if (first.length < clusterOffset + clusterBytes) return 'incomplete';
  return { cluster: toHex(first.subarray(clusterOffset, clusterOffset + clusterBytes)) };
}

export function createSharedPort(options: SharedPortOptions): Server {
  const { onClient, channels, timeoutMs } = options;
  const limit = new ConnectionLimit({ countMax: connectionsMax });
  return createServer({ noDelay: true }, (socket) => {
    let first: Buffer = Buffer.alloc(0);
    const end = (): void => void socket.destroy();
    const timer = setTimeout(end, timeoutMs);
    socket.once('close', () => clearTimeout(timer));
    socket.on('error', end);
    limit.add(socket);
    const onData = (bytes: Buffer): void => {
      first = first.length === 0 ? bytes : Buffer.concat([first, bytes]);
      const sender = clusterOf(first);
      if (sender === 'incomplete') return;
      clearTimeout(timer);
      socket.removeListener('data', onData);
      if (sender === 'other') {
        socket.removeListener('error', end);
        socket.pause();
        socket.unshift(first);
        onClient(socket);
        return;
      }
      const channel = channels().find(({ cluster }) => cluster === sender.cluster);
      if (channel !== undefined) handOver(socket, first, channel);
      end();
    };
    socket.on('data', onData);
  });
}

/**
 * Gives the channel a copy of the socket. The original could be closed to make room for others, and
 * its descriptor could then stand for another file when the thread takes it.
 */
function handOver(socket: Socket, first: Buffer, channel: Pick<ThreadChannel, 'connect'>): void {
  // Any client can name a cluster, and each channel lets dozens of them wait for their handshake.
  if (!takeSpareDescriptors(tunnelDescriptors)) return;
  let copy: Socket;
  try {
    copy = duplicateSocket(descriptorOf(socket), new Uint8Array(0));
  } catch {
    return; // Descriptors are short. The other orderer tries again.
  }
  channel.connect(descriptorOf(copy), Uint8Array.from(first), () => void copy.destroy());
}

/** Node has no public way to the descriptor of a socket. */
function descriptorOf(socket: Socket): number {
  return (socket as unknown as { readonly _handle: { readonly fd: number } })._handle.fd;
}
