/** Finds the user whose process has the other end of a TCP connection on this machine. */
import { readFileSync } from 'node:fs';
import { isIPv4, type Socket } from 'node:net';
import { endianness } from 'node:os';
import { loadAddon } from './addon.ts';

type Endpoints = Pick<Socket, 'localAddress' | 'localPort' | 'remoteAddress' | 'remotePort'>;

type Addon = {
  socketOwner(address: string, port: number, peer: string, peerPort: number): number | undefined;
};

let addon: Addon | undefined;
/** True once the kernel has answered a query. A later failure then means that the socket is gone. */
let hasAnswered = false;

/** The user ID; undefined if the other end is on another machine, or was closed. */
export function findPeerUser(endpoints: Endpoints): number | undefined {
  const { localAddress, localPort, remoteAddress, remotePort } = endpoints;
  if (!localAddress || !localPort || !remoteAddress || !remotePort) return undefined;
  addon ??= findAddon();
  const user = addon.socketOwner(remoteAddress, remotePort, localAddress, localPort);
  if (user === undefined) return hasAnswered ? undefined : readPeerUser(endpoints);
  hasAnswered = true;
  return user < 0 ? undefined : user;
}

/** A sidecar also runs where there is no addon. */
function findAddon(): Addon {
  try {
    return loadAddon() as Addon;
  } catch {
    return { socketOwner: () => undefined };
  }
}

/**
 * The same from the kernel's list of all sockets, without the addon or for kernels without `sock_diag`.
 * Reading it takes milliseconds. Only for IPv4 and the loopback address of IPv6.
 */
export function readPeerUser(endpoints: Endpoints): number | undefined {
  const own = listedForms(endpoints.localAddress, endpoints.localPort);
  const peer = listedForms(endpoints.remoteAddress, endpoints.remotePort);
  for (const file of ['/proc/net/tcp', '/proc/net/tcp6']) {
    for (const line of readLines(file)) {
      const [, local = '', remote = '', , , , , user, , inode] = line.trim().split(/ +/);
      // A socket that its process has closed has no inode, and is listed with the user ID 0.
      if (peer.includes(local) && own.includes(remote) && inode !== '0') return Number(user);
    }
  }
  return undefined;
}

function readLines(file: string): string[] {
  try {
    return readFileSync(file, 'latin1').split('\n');
  } catch {
    return []; // The kernel has no IPv6.
  }
}

/** An IPv4 address has another form in the list of IPv6 sockets. */
function listedForms(address = '', port = 0): string[] {
  const zeros = (count: number): number[] => Array.from({ length: count }, () => 0);
  const format = (bytes: readonly number[]): string => {
    const words = endianness() === 'LE' ? Buffer.from(bytes).swap32() : Buffer.from(bytes);
    return `${words.toString('hex')}:${port.toString(16).padStart(4, '0')}`.toUpperCase();
  };
  if (!isIPv4(address)) return address === '::1' ? [format([...zeros(15), 1])] : [];
  const bytes = address.split('.').map(Number);
  return [format(bytes), format([...zeros(10), 255, 255, ...bytes])];
}
