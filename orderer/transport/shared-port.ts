/**
 * TCP ports that the channels of a process share. The main thread reads the first bytes of each
 * connection, which name a cluster, and hands the socket to the transport of that cluster, in whatever
 * thread it runs (`port-subscription.ts`). From then on the main thread has no part in it.
 *
 * Fabric's clients use the same port, since firewalls between organisations open no other.
 */
import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import { createConnectionLimit } from '../../base/limits/connection-limit.ts';
import { takeSpareDescriptors } from '../../base/limits/descriptors.ts';
import { toHex } from '../../base/text.ts';
import { descriptorOf, duplicateSocket } from '../../rdma-binding/sockets.ts';
import { HandshakeBudget } from './handshake-budget.ts';
import { listenAddresses, splitAddress } from './listen-addresses.ts';
import { type ClaimRequest, MemoryClaims, type RingBudget } from './memory-claims.ts';
import type { PortEvent, Subscription } from './port-subscription.ts';
import { clusterOfTunnel, isTls } from './tls-tunnels.ts';

/**
 * The first message of an orderer (`handshake.ts`): the length of its record, a frame header of 32
 * bytes, the type of the message, and the cluster.
 */
const clusterOffset = 4 + 32 + 1;
const clusterBytes = 32;
const recordBytesMax = 4096;

/** Connections that have not sent their first bytes yet. */
const connectionsMax = 20_000;
/** Time for those bytes, at a port without clients. */
const greetingMsMax = 4_000;
/** Connections that a transport has not taken yet. Further ones are closed. */
const handedOverMax = 64;
/** The copy, the socket of the transport, and the pair of sockets of a tunnel. */
const tunnelDescriptors = 4;

type Subscriber = {
  readonly cluster: string;
  readonly events: MessagePort;
  /** By descriptor: the sockets that the transport has not taken yet. */
  readonly handedOver: Map<number, Socket>;
  /** For connections that name its cluster, and for the others, which it only rejects. */
  readonly budgets: Readonly<Record<'members' | 'strangers', HandshakeBudget>>;
};

/** A port for orderers only. It is open while it has subscribers. */
type OrdererPort = {
  readonly subscribers: Set<Subscriber>;
  readonly listening: Promise<void>;
  close(): void;
};

export class SharedPorts {
  /** The subscribers at the ports of `createServer`. */
  readonly #besideClients = new Set<Subscriber>();
  /** By listen address. */
  readonly #ordererPorts = new Map<string, OrdererPort>();
  readonly #memoryClaims: MemoryClaims;
  readonly #handshakes: HandshakeBudget | undefined;

  /** `handshakes`: one budget for all channels, if they share a slow key. By default each has its own. */
  constructor(ringBudget?: RingBudget, handshakes?: HandshakeBudget) {
    this.#handshakes = handshakes;
    this.#memoryClaims = new MemoryClaims(ringBudget);
  }

  /** A port through which the transports of one channel subscribe and claim memory. It may be sent to a thread. */
  connectChannel(): MessagePort {
    const { port1, port2 } = new MessageChannel();
    port1.on('message', (request: Subscription | ClaimRequest) => {
      if ('demand' in request) this.#memoryClaims.add(port1, request);
      else this.#subscribe(request);
    });
    port1.unref();
    return port2;
  }

  /**
   * A server for clients and orderers; the caller lets it listen. `onClient` takes over the
   * connection of a client, whose first bytes can still be read from it. A connection must send them
   * within `timeoutMs`.
   */
  createServer(onClient: (socket: Socket) => void, timeoutMs: number): Server {
    return createGreetedServer(timeoutMs, (socket, first, cluster) => {
      if (cluster !== undefined) {
        handOver(socket, first, cluster, findSubscriber(this.#besideClients, cluster));
        return;
      }
      socket.pause();
      socket.unshift(first);
      onClient(socket);
    });
  }

  #subscribe({ cluster, listen, events }: Subscription): void {
    const budgets = {
      members: this.#handshakes ?? new HandshakeBudget(),
      strangers: new HandshakeBudget(),
    };
    const subscriber: Subscriber = { cluster, events, handedOver: new Map(), budgets };
    const port = listen && this.#ordererPortAt(listen);
    const subscribers = port?.subscribers ?? this.#besideClients;
    subscribers.add(subscriber);
    events.on('message', (descriptor: number) => {
      subscriber.handedOver.get(descriptor)?.destroy();
      subscriber.handedOver.delete(descriptor);
    });
    // Also emitted when the thread of the transport ends.
    events.once('close', () => {
      subscribers.delete(subscriber);
      for (const socket of subscriber.handedOver.values()) socket.destroy();
      if (subscribers.size === 0) port?.close();
    });
    Promise.resolve(port?.listening).then(
      () => send(subscriber, { kind: 'listening' }),
      ({ message }: Error) => send(subscriber, { kind: 'notListening', why: message }),
    );
  }

  #ordererPortAt({ address, isExact }: NonNullable<Subscription['listen']>): OrdererPort {
    const open = this.#ordererPorts.get(address);
    if (open !== undefined) return open;
    const subscribers = new Set<Subscriber>();
    const server = createGreetedServer(greetingMsMax, (socket, first, cluster) => {
      // The first transport rejects, counts and logs strangers. Among several channels an unknown
      // cluster is no stranger: other orderers may have joined a channel earlier than this one.
      const isStranger = cluster === undefined || subscribers.size === 1;
      const [oldest] = subscribers;
      handOver(socket, first, cluster, isStranger ? oldest : findSubscriber(subscribers, cluster));
    });
    const candidates = isExact ? [address] : listenAddresses(address);
    const close = (): void => {
      if (this.#ordererPorts.get(address) === port) this.#ordererPorts.delete(address);
      server.close();
    };
    const port = { subscribers, listening: listenAtFirst(server, candidates), close };
    // Its subscribers get the error. A later one makes another attempt.
    port.listening.catch(close);
    this.#ordererPorts.set(address, port);
    return port;
  }
}

function send({ events }: Subscriber, event: PortEvent): void {
  events.postMessage(event);
}

function findSubscriber(subscribers: Set<Subscriber>, cluster: string): Subscriber | undefined {
  for (const subscriber of subscribers) if (subscriber.cluster === cluster) return subscriber;
  return undefined;
}

/** Listens at the first address that works. Throws the error of the last one. */
async function listenAtFirst(server: Server, addresses: readonly string[]): Promise<void> {
  let why = '';
  for (const address of addresses) {
    try {
      await once(server.listen(splitAddress(address)), 'listening');
      // A connection could not be accepted, for lack of descriptors. The other orderer tries again.
      server.on('error', () => {});
      return;
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      why = code === 'EADDRINUSE' ? `address in use by another process: ${address}` : message;
    }
  }
  throw new Error(why);
}

/** The cluster, in hex, if the connection is one of an orderer. */
function clusterOf(first: Buffer): ReturnType<typeof clusterOfTunnel> {
  if (first.length < 4) return 'incomplete';
  // No greeting of TLS or HTTP/2 begins with such a length.
  if (first.readUInt32LE(0) > recordBytesMax)
    return isTls(first) ? clusterOfTunnel(first) : 'other';
  if (first.length < clusterOffset + clusterBytes) return 'incomplete';
  return { cluster: toHex(first.subarray(clusterOffset, clusterOffset + clusterBytes)) };
}

/** `onGreeting` takes over each connection, once its first bytes show whether it names a cluster. */
function createGreetedServer(
  timeoutMs: number,
  onGreeting: (socket: Socket, first: Buffer, cluster: string | undefined) => void,
): Server {
  const addConnection = createConnectionLimit({ countMax: connectionsMax });
  return createServer({ noDelay: true }, (socket) => {
    let first: Buffer = Buffer.alloc(0);
    const end = (): void => void socket.destroy();
    const timer = setTimeout(end, timeoutMs).unref();
    socket.once('close', () => clearTimeout(timer));
    socket.on('error', end);
    addConnection(socket);
    const onData = (bytes: Buffer): void => {
      first = first.length === 0 ? bytes : Buffer.concat([first, bytes]);
      const sender = clusterOf(first);
      if (sender === 'incomplete') return;
      clearTimeout(timer);
      socket.removeListener('data', onData);
      socket.removeListener('error', end);
      onGreeting(socket, first, sender === 'other' ? undefined : sender.cluster);
    };
    socket.on('data', onData);
  });
}

/**
 * Gives the transport a copy of the socket, and closes the original. That could be closed to make room
 * for others, and its descriptor could then stand for another file when the thread takes it.
 */
function handOver(
  socket: Socket,
  first: Buffer,
  cluster: string | undefined,
  subscriber: Subscriber | undefined,
): void {
  // Any client can name a cluster, and each transport lets dozens of them wait for their handshake.
  const hasRoom =
    subscriber !== undefined &&
    subscriber.handedOver.size < handedOverMax &&
    subscriber.budgets[cluster === subscriber.cluster ? 'members' : 'strangers'].take(
      socket.remoteAddress ?? '',
    );
  if (hasRoom && takeSpareDescriptors(tunnelDescriptors)) {
    try {
      const copy = duplicateSocket(descriptorOf(socket), new Uint8Array(0));
      const descriptor = descriptorOf(copy);
      subscriber.handedOver.set(descriptor, copy);
      send(subscriber, { kind: 'connection', descriptor, received: Uint8Array.from(first) });
    } catch (error) {
      send(subscriber, { kind: 'connectionLost', why: (error as Error).message });
    }
  }
  socket.destroy();
}
