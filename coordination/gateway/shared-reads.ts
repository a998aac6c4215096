/**
 * Lets all sockets without TLS read into one buffer. By default Node allocates memory for each read, passes
 * it through a stream, and leaves it to the garbage collector, which takes longer than the system call.
 */
import { Socket, type SocketConstructorOpts } from 'node:net';

/** Replaces `data`. Its argument is a view that the next read of any socket overwrites. */
export const sharedDataEvent = 'sharedData';

const buffer = new Uint8Array(1 << 16);

/**
 * Replaces a socket that was accepted with `pauseOnConnect`. Node's servers lack the option `onread`, so
 * the connection's handle, which is not public, moves to a socket that has it. If a version of Node has no
 * such handle, the socket stays, and emits `data`.
 */
export function withSharedReads(accepted: Socket & { _handle?: unknown }): Socket {
  const handle = accepted._handle;
  if (!handle) return accepted.resume();
  accepted._handle = null;
  accepted.destroy();
  const callback = (length: number): boolean => {
    socket.emit(sharedDataEvent, buffer.subarray(0, length));
    return true;
  };
  const socket = new Socket({ handle, onread: { buffer, callback } } as SocketConstructorOpts);
  return socket;
}
