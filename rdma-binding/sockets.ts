/** Connects sockets of Node with a device, which takes descriptors. */
import { Socket } from 'node:net';
import { loadAddon } from './addon.ts';

type Addon = {
  socketPair(): [number, number];
  duplicateSocket(descriptor: number): number;
};

function loadSocketAddon(): Addon {
  const addon = loadAddon() as Partial<Addon>;
  if (addon.socketPair !== undefined && addon.duplicateSocket !== undefined) return addon as Addon;
  throw new Error('the native addon is outdated: compile it again with `npm run build`');
}

/**
 * Opens two connected sockets, and returns one. `take` gets the descriptor of the other one, which is
 * closed afterwards, so `take` must duplicate it. Throws if the process has no descriptors left.
 */
export function openSocketPair(take: (descriptor: number) => void): Socket {
  const [near, far] = loadSocketAddon().socketPair();
  const [nearSocket, farSocket] = [new Socket({ fd: near }), openPaused(far)];
  try {
    take(far);
    return nearSocket;
  } catch (error) {
    nearSocket.destroy();
    throw error;
  } finally {
    farSocket.destroy();
  }
}

/**
 * A socket of this thread for a connection of another thread, which still closes its own descriptor.
 * `received`: the bytes that were read from the connection. Throws like `openSocketPair`.
 */
export function duplicateSocket(descriptor: number, received: Uint8Array): Socket {
  const socket = openPaused(loadSocketAddon().duplicateSocket(descriptor));
  socket.unshift(received);
  return socket;
}

/** Node has no public way to the descriptor of a socket. */
export function descriptorOf(socket: Socket): number {
  return (socket as unknown as { readonly _handle: { readonly fd: number } })._handle.fd;
}

function openPaused(fd: number): Socket {
  // The types of Node do not have this option, with which its servers create their sockets.
  const options = { fd, pauseOnCreate: true };
  return new Socket(options);
}
