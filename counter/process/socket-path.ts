/** Binds and connects Unix sockets whose path may be longer than the kernel's limit. */
import { closeSync, openSync } from 'node:fs';
import { connect, type Server, type Socket } from 'node:net';
import { basename, dirname, resolve } from 'node:path';

/** Linux takes 107 bytes and other systems 103. Node shortens a longer path without an error. */
const pathBytesMax = 103;

/** Another name of the socket, which is valid until `release`. */
function shorten(path: string): { readonly path: string; release(): void } {
  // Node takes a relative path that consists of digits for a TCP port.
  const whole = resolve(path);
  if (Buffer.byteLength(whole) <= pathBytesMax) return { path: whole, release: () => {} };
  const folder = openSync(dirname(whole), 'r');
  const short = `/proc/self/fd/${folder}/${basename(whole)}`;
  if (Buffer.byteLength(short) <= pathBytesMax)
    return { path: short, release: () => closeSync(folder) };
  closeSync(folder);
  throw new Error(`the name of the socket ${path} is too long`);
}

export async function connectTo(path: string): Promise<Socket> {
  const short = shorten(path);
  return new Promise<Socket>((onConnected, onError) => {
    const socket = connect({ path: short.path }, () => onConnected(socket)).on('error', onError);
  }).finally(short.release);
}

/** Closing the server removes the socket's file. */
export async function listenAt(server: Server, path: string): Promise<void> {
  const short = shorten(path);
  try {
    await new Promise<void>((onListening, onError) => {
      server.once('error', onError).listen({ path: short.path }, onListening);
    });
    server.once('close', short.release);
  } catch (error) {
    short.release();
    throw error;
  }
}

/** False only if it is certain that no process listens at the path. */
export async function isListening(path: string): Promise<boolean> {
  try {
    (await connectTo(path)).destroy();
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code !== 'ECONNREFUSED' && code !== 'ENOENT';
  }
}
