/**
 * Limits the connections of each server, and of all servers of the process together.
 *
 * A connection is *anonymous* until its client has shown credentials, and *kept* from then on. Above a
 * limit, an anonymous connection is closed to make room: the oldest one of the address that has the
 * most. Refusing the new connection instead would let idle clients lock out all others.
 */
import type { Socket } from 'node:net';
import { descriptorsForClients } from './descriptors.ts';
import { EvictionOrder } from './eviction-order.ts';
import { networkOf } from './network-of.ts';

type ConnectionLimitOptions = {
  /** Connections of this server. */
  readonly countMax: number;
  /** Called before an anonymous connection is closed to make room. */
  readonly onEvict?: (socket: Socket) => void;
};

/** Anonymous connections of the process. Each can hold up to about 300 KiB of buffers. */
export const anonymousConnectionsMax = 2_048;
/**
 * Anonymous connections that stay even if kept ones fill a limit. Another orderer can then still
 * connect, and a client can be told that the server is full.
 */
const anonymousConnectionsMin = 32;

/** The connections of one server, or of the process. */
class Pool {
  readonly anonymous = new EvictionOrder<Entry, string>();
  keptCount = 0;

  get count(): number {
    return this.keptCount + this.anonymous.size;
  }
}

type Entry = {
  readonly socket: Socket;
  readonly server: Pool;
  readonly options: ConnectionLimitOptions;
  isKept: boolean;
};

const processPool = new Pool();
const entries = new WeakMap<Socket, Entry>();

/**
 * Returns a function that counts an accepted connection until it closes, as anonymous. It may close
 * others. A connection that another server has added moves to this one.
 */
export function createConnectionLimit(options: ConnectionLimitOptions): (socket: Socket) => void {
  const server = new Pool();
  return (socket) => {
    if (socket.destroyed) return;
    if (entries.has(socket)) remove(socket);
    else socket.once('close', () => remove(socket));
    const entry = { socket, server, options, isKept: false };
    const network = networkOf(socket.remoteAddress ?? '');
    entries.set(socket, entry);
    for (const pool of [server, processPool]) pool.anonymous.add(entry, network);
    evictWhile(server, () => server.count > options.countMax);
    const descriptorsMax = descriptorsForClients(processPool.count);
    evictWhile(
      processPool,
      ({ count, anonymous }) => count > descriptorsMax || anonymous.size > anonymousConnectionsMax,
    );
  };
}

/**
 * Call when the client has shown credentials: its connection is no longer closed to make room. False if
 * kept connections fill a limit; the connection then stays anonymous. The socket may be one of TLS.
 */
export function keepConnection(socket: Socket): boolean {
  const entry = findEntry(socket);
  if (entry === undefined || entry.isKept) return true;
  if (!hasRoom(entry)) return false;
  entry.isKept = true;
  for (const pool of [entry.server, processPool]) {
    pool.anonymous.delete(entry);
    pool.keptCount++;
  }
  return true;
}

/** True if the connection may be closed to make room. */
export function isAnonymousConnection(socket: Socket): boolean {
  return findEntry(socket)?.isKept === false;
}

/** True if the connection is anonymous, and kept ones fill a limit. */
export function isExcessConnection(socket: Socket): boolean {
  const entry = findEntry(socket);
  return entry !== undefined && !entry.isKept && !hasRoom(entry);
}

function hasRoom({ server, options }: Entry): boolean {
  return (
    server.keptCount < options.countMax &&
    processPool.keptCount < descriptorsForClients(processPool.count)
  );
}

/** Node has no public way from a TLS socket to the accepted socket below it. */
function findEntry(socket: Socket): Entry | undefined {
  const { _parent: parent } = socket as { readonly _parent?: Socket | null };
  return entries.get(socket) ?? (parent ? findEntry(parent) : undefined);
}

function evictWhile(pool: Pool, isOverLimit: (pool: Pool) => boolean): void {
  while (pool.anonymous.size > anonymousConnectionsMin && isOverLimit(pool)) {
    const { socket, options } = pool.anonymous.first as Entry;
    remove(socket);
    options.onEvict?.(socket);
    socket.destroy();
  }
}

function remove(socket: Socket): void {
  const entry = entries.get(socket);
  if (entry === undefined) return;
  entries.delete(socket);
  for (const pool of [entry.server, processPool]) {
    pool.anonymous.delete(entry);
    if (entry.isKept) pool.keptCount--;
  }
}
